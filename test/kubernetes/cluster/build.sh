#!/bin/bash
# Builds Kubernetes and what it runs on from their Go modules; some ten minutes on two cores, once.
source "$(dirname "$0")/settings.sh"
mkdir -p "$BIN" "$CACHE/source"
export GOFLAGS=-buildvcs=false

if ! command -v iptables conntrack ipset buildah >/dev/null || ! dpkg -s libseccomp-dev >/dev/null 2>&1; then
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    iptables conntrack ipset ethtool socat buildah debootstrap libseccomp-dev pkg-config >/dev/null
fi

# Kubernetes takes its libraries from folders of its own repository (replace directives), so
# 'go install' refuses it. A module that names their published versions builds it.
if [ "$("$BIN/kubelet" --version 2>/dev/null)" != "Kubernetes v$KUBERNETES" ]; then
  cd "$CACHE/source"
  module=$(go mod download -json "k8s.io/kubernetes@v$KUBERNETES" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
  {
    printf 'module azimuth-kubernetes\n\ngo 1.26.0\n\nrequire k8s.io/kubernetes v%s\n\nreplace (\n' "$KUBERNETES"
    sed -nE "s#^\s*(k8s.io/[a-z-]+) => ./staging.*#\t\1 => \1 v0.${KUBERNETES#1.}#p" "$module/go.mod"
    printf ')\n'
  } >go.mod
  commands=(kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl)
  {
    printf '//go:build tools\n\npackage tools\n\nimport (\n'
    printf '\t_ "k8s.io/kubernetes/cmd/%s"\n' "${commands[@]}"
    printf ')\n'
  } >tools.go
  go mod tidy
  version=k8s.io/component-base/version
  CGO_ENABLED=0 go build -o "$BIN/" \
    -ldflags "-s -w -X $version.gitVersion=v$KUBERNETES -X $version.gitMajor=1 -X $version.gitMinor=$(cut -d. -f2 <<<"$KUBERNETES")" \
    "${commands[@]/#/k8s.io/kubernetes/cmd/}"
fi

# Some of these have replace directives too, so each is built from a module of its own.
build() { # build NAME PACKAGE VERSION [GO BUILD FLAG…]
  local name=$1 package=$2 version=$3; shift 3
  [ -x "$BIN/$name" ] && return
  rm -rf "$CACHE/source/$name"; mkdir -p "$CACHE/source/$name"
  (
    cd "$CACHE/source/$name"
    go mod init azimuth-kubernetes 2>/dev/null
    go get "$package@v$version" 2>/dev/null
    go build -ldflags=-s -o "$BIN/$name" "$@" "$package"
  )
}
export CGO_ENABLED=0
build etcd go.etcd.io/etcd/server/v3 $ETCD
for name in containerd containerd-shim-runc-v2 ctr; do
  build $name github.com/containerd/containerd/v2/cmd/$name $CONTAINERD
done
CGO_ENABLED=1 build runc github.com/opencontainers/runc $RUNC -tags=seccomp
for plugin in main/bridge main/loopback meta/portmap ipam/host-local; do
  build ${plugin#*/} github.com/containernetworking/plugins/plugins/$plugin $CNI
done
build coredns github.com/coredns/coredns $COREDNS
build helm helm.sh/helm/v4/cmd/helm $HELM
ls "$BIN"
