#!/bin/bash
# Stops the cluster and drops its state; binaries and images stay.
source "$(dirname "$0")/settings.sh"
for zone in "${ZONES[@]}"; do
  if [ -e "/run/netns/azk-$zone" ]; then "$HERE/zone.sh" kill "$zone"; fi
  find /sys/fs/cgroup/*/"azk-$zone" -depth -type d -exec rmdir {} \; 2>/dev/null || true
done
for name in coredns scheduler controller-manager apiserver etcd; do signal $name KILL; done
sleep 0.5
for host in control net "${ZONES[@]}"; do ip netns del "azk-$host" 2>/dev/null || true; done
rm -rf "$STATE"
