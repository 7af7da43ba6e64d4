# Read by every script here. AZIMUTH_TEST_CLUSTER is where binaries and the cluster's state are kept.
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
CACHE=${AZIMUTH_TEST_CLUSTER:-$HOME/.cache/azimuth-kubernetes}
BIN=$CACHE/bin
STATE=$CACHE/state
PKI=$STATE/pki
LOG=$STATE/log
RUN=$STATE/run
KUBERNETES=1.37.2
ETCD=3.7.4
CONTAINERD=2.4.3
CNI=1.10.0
COREDNS=1.15.0
HELM=4.3.2
RUNC=1.5.3

# Zones a, b and c are the hosts 10.89.0.11 to 13, each in a network namespace of its own.
ZONES=(a b c)
number() { printf '%s' "$1" | tr abc 123; }
inside() { local host=$1; shift; nsenter --net="/run/netns/azk-$host" "$@"; }

# background NAME COMMAND…: starts a process of the test cluster and keeps its id.
background() {
  local name=$1; shift
  setsid nohup "$@" >"$LOG/$name.log" 2>&1 </dev/null &
  echo $! >"$RUN/$name.pid"
}
# signal NAME [SIGNAL]: to what background started, if it still runs.
signal() {
  local file=$RUN/$1.pid
  if [ -f "$file" ]; then kill "-${2:-TERM}" "$(cat "$file")" 2>/dev/null || true; fi
}
eventually() {
  local seconds=$1; shift
  for _ in $(seq $((seconds * 4))); do "$@" >/dev/null 2>&1 && return 0; sleep 0.25; done
  echo "not within $seconds s: $*" >&2
  return 1
}
