#!/bin/bash
# zone.sh start|kill|cut|heal ZONE: power and network of one zone's node.
#   start  containerd, kubelet and kube-proxy; pods of an earlier run come back
#   kill   SIGKILL to everything of the zone, pods included, as when its power fails
#   cut    its network cable is pulled; heal plugs it in again
source "$(dirname "$0")/settings.sh"
action=$1 zone=$2
n=$(number "$zone")
node=$STATE/node-$zone
controllers=(cpu cpuacct cpuset memory devices freezer blkio pids systemd) # cgroup v1

start() {
  mkdir -p "$node"/{containerd,kubelet,pods,containers,cni,cni-state,run,disks}
  cat >"$node/cni/test.conflist" <<JSON
{"cniVersion": "1.0.0", "name": "test", "plugins": [
  {"type": "bridge", "bridge": "pods", "isGateway": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "dataDir": "$node/cni-state", "ranges": [[{"subnet": "10.244.$n.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
JSON
  cat >"$node/containerd.toml" <<TOML
version = 3
root = "$node/containerd"
state = "$node/run/containerd"
[plugins."io.containerd.nri.v1.nri"]
  disable = true # the three nodes would race for its one socket
[grpc]
  address = "$node/run/containerd.sock"
[plugins."io.containerd.cri.v1.images".pinned_images]
  sandbox = "localhost/pause:1"
[plugins."io.containerd.cri.v1.runtime"]
  restrict_oom_score_adj = true
  disable_hugetlb_controller = true
  netns_mounts_under_state_dir = true
  [plugins."io.containerd.cri.v1.runtime".cni]
    bin_dirs = ["$BIN"]
    conf_dir = "$node/cni"
  [plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc.options]
      BinaryName = "$BIN/runc"
      SystemdCgroup = false
TOML
  cat >"$node/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $PKI/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: $PKI/node-$zone.crt
tlsPrivateKeyFile: $PKI/node-$zone.key
containerRuntimeEndpoint: unix://$node/run/containerd.sock
cgroupDriver: cgroupfs
cgroupRoot: /azk-$zone
failCgroupV1: false
enforceNodeAllocatable: []
localStorageCapacityIsolation: false
clusterDNS: [10.89.0.1]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
maxOpenFiles: 20000
oomScoreAdj: 0
nodeStatusUpdateFrequency: 4s
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
YAML
  if [ -d /sys/fs/cgroup/cpuset ]; then
    for controller in "${controllers[@]}"; do mkdir -p "/sys/fs/cgroup/$controller/azk-$zone"; done
    for file in cpuset.cpus cpuset.mems; do cat "/sys/fs/cgroup/cpuset/$file" >"/sys/fs/cgroup/cpuset/azk-$zone/$file"; done
  else
    mkdir -p "/sys/fs/cgroup/azk-$zone"
  fi
  cat >"$node/boot.sh" <<SHELL
set -e
export PATH=$BIN:\$PATH
mkdir -p /var/lib/kubelet /var/log/pods /var/log/containers /disks
mount --make-rslave /
mount --bind $node/kubelet /var/lib/kubelet; mount --make-rshared /var/lib/kubelet
mount --bind $node/pods /var/log/pods
mount --bind $node/containers /var/log/containers
mount --bind $node/disks /disks
containerd -c $node/containerd.toml >$LOG/containerd-$zone.log 2>&1 &
until ctr -a $node/run/containerd.sock version >/dev/null 2>&1; do sleep 0.2; done
[ -e $node/has-images ] || for image in $CACHE/images/*.tar; do ctr -a $node/run/containerd.sock -n k8s.io images import "\$image" >/dev/null; done
touch $node/has-images
kube-proxy --kubeconfig=$PKI/proxy.kubeconfig --hostname-override=node-$zone --proxy-mode=iptables \
  --cluster-cidr=10.244.0.0/16 --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 \
  --conntrack-tcp-timeout-close-wait=0 >$LOG/proxy-$zone.log 2>&1 &
kubelet --kubeconfig=$PKI/node-$zone.kubeconfig --config=$node/kubelet.yaml --hostname-override=node-$zone \
  --node-ip=10.89.0.1$n --node-labels=topology.kubernetes.io/zone=zone-$zone,topology.kubernetes.io/region=test \
  >$LOG/kubelet-$zone.log 2>&1 &
wait
SHELL
  background "node-$zone" nsenter --net="/run/netns/azk-$zone" unshare --mount --propagation private bash "$node/boot.sh"
}

# Everything in the zone's network, and pods, which have networks of their own but the zone's cgroup.
kill_all() {
  local pids
  for _ in 1 2 3; do
    pids=$({ ip netns pids "azk-$zone"; find /sys/fs/cgroup/{,memory/}"azk-$zone" -name cgroup.procs -exec cat {} + || true; } 2>/dev/null | sort -u)
    [ -z "$pids" ] && return 0
    kill -KILL $pids 2>/dev/null || true
    sleep 0.3
  done
}

case $action in
  start) start ;;
  kill) kill_all ;;
  cut) ip -n azk-net link set "to-$zone" down ;;
  heal) ip -n azk-net link set "to-$zone" up ;;
  *) sed -n 2,6p "$0"; exit 2 ;;
esac
