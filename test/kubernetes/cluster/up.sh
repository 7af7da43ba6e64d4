#!/bin/bash
# Starts a Kubernetes of three nodes, one a zone, and waits until all are ready. State of an earlier run is dropped.
source "$(dirname "$0")/settings.sh"
"$HERE/down.sh" 2>/dev/null || true
mkdir -p "$PKI" "$LOG" "$RUN"

make_host() { ip netns add "azk-$1"; ip -n "azk-$1" link set lo up; }
connect() { # connect HOST ADDRESS
  make_host "$1"
  ip link add "to-$1" netns azk-net type veth peer name eth0 netns "azk-$1"
  ip -n azk-net link set "to-$1" master switch up
  ip -n "azk-$1" addr add "$2/24" dev eth0
  ip -n "azk-$1" link set eth0 up
  inside "$1" sysctl -qw net.ipv4.ip_forward=1
}
make_host net
ip -n azk-net link add switch type bridge
ip -n azk-net link set switch up
connect control 10.89.0.1
for zone in "${ZONES[@]}"; do connect "$zone" "10.89.0.1$(number "$zone")"; done
for zone in "${ZONES[@]}"; do # pods of a zone are 10.244.N.0/24
  n=$(number "$zone")
  for host in control "${ZONES[@]}"; do
    [ "$host" = "$zone" ] || ip -n "azk-$host" route add "10.244.$n.0/24" via "10.89.0.1$n"
  done
  ip -n "azk-$zone" route add default via 10.89.0.1
done

cd "$PKI"
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=azimuth-kubernetes -days 365 2>/dev/null
certificate() { # certificate NAME SUBJECT EXTENSIONS
  openssl req -newkey rsa:2048 -nodes -keyout "$1.key" -out "$1.csr" -subj "$2" 2>/dev/null
  openssl x509 -req -in "$1.csr" -CA ca.crt -CAkey ca.key -CAcreateserial -out "$1.crt" -days 365 -extfile <(printf '%b' "$3") 2>/dev/null
}
certificate apiserver /CN=kube-apiserver "subjectAltName=DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local,DNS:localhost,IP:10.96.0.1,IP:10.89.0.1,IP:127.0.0.1"
certificate to-kubelet /O=system:masters/CN=apiserver "extendedKeyUsage=clientAuth"
openssl genrsa -out accounts.key 2048 2>/dev/null
openssl rsa -in accounts.key -pubout -out accounts.pub 2>/dev/null
: >tokens.csv
kubeconfig() { # kubeconfig FILE USER [GROUP]
  local token; token=$(openssl rand -hex 16)
  echo "$token,$2,$2${3:+,\"$3\"}" >>tokens.csv
  cat >"$1.kubeconfig" <<YAML
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://10.89.0.1:6443", certificate-authority-data: $(base64 -w0 ca.crt)}}]
users: [{name: user, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: user}}]
current-context: test
YAML
}
kubeconfig admin admin system:masters
kubeconfig controller-manager system:kube-controller-manager
kubeconfig scheduler system:kube-scheduler
kubeconfig proxy system:kube-proxy
kubeconfig coredns coredns system:masters
for zone in "${ZONES[@]}"; do
  certificate "node-$zone" "/CN=node-$zone" "subjectAltName=DNS:node-$zone,IP:10.89.0.1$(number "$zone")\nextendedKeyUsage=serverAuth"
  kubeconfig "node-$zone" "system:node:node-$zone" system:nodes
done
cd - >/dev/null

background etcd nsenter --net=/run/netns/azk-control "$BIN/etcd" --data-dir "$STATE/etcd" --unsafe-no-fsync --log-level warn
background apiserver nsenter --net=/run/netns/azk-control "$BIN/kube-apiserver" \
  --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.89.0.1 --secure-port=6443 \
  --tls-cert-file="$PKI/apiserver.crt" --tls-private-key-file="$PKI/apiserver.key" \
  --client-ca-file="$PKI/ca.crt" --token-auth-file="$PKI/tokens.csv" --authorization-mode=Node,RBAC \
  --service-account-key-file="$PKI/accounts.pub" --service-account-signing-key-file="$PKI/accounts.key" \
  --service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range=10.96.0.0/16 \
  --kubelet-client-certificate="$PKI/to-kubelet.crt" --kubelet-client-key="$PKI/to-kubelet.key" \
  --kubelet-preferred-address-types=InternalIP --allow-privileged=true
is_ready() { [ "$("$HERE/kubectl" get --raw /readyz)" = ok ]; }
eventually 60 is_ready
background controller-manager nsenter --net=/run/netns/azk-control "$BIN/kube-controller-manager" \
  --kubeconfig="$PKI/controller-manager.kubeconfig" --service-account-private-key-file="$PKI/accounts.key" \
  --root-ca-file="$PKI/ca.crt" --use-service-account-credentials --leader-elect=false \
  --cluster-signing-cert-file="$PKI/ca.crt" --cluster-signing-key-file="$PKI/ca.key" \
  --node-monitor-grace-period="${AZIMUTH_TEST_CLUSTER_GRACE:-50s}"
background scheduler nsenter --net=/run/netns/azk-control "$BIN/kube-scheduler" \
  --kubeconfig="$PKI/scheduler.kubeconfig" --leader-elect=false
cat >"$STATE/Corefile" <<CORE
.:53 {
  bind 10.89.0.1
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $PKI/coredns.kubeconfig
    ttl 5
  }
  cache 5
}
CORE
background coredns nsenter --net=/run/netns/azk-control "$BIN/coredns" -conf "$STATE/Corefile"

[ -f "$CACHE/images/pause.tar" ] || "$HERE/image.sh" pause
for zone in "${ZONES[@]}"; do "$HERE/zone.sh" start "$zone"; done
are_ready() { [ "$("$HERE/kubectl" get nodes | grep -cw Ready)" = ${#ZONES[@]} ]; }
eventually 90 are_ready
"$HERE/kubectl" get nodes -L topology.kubernetes.io/zone
