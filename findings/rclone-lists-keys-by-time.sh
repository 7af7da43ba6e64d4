#!/usr/bin/env bash
# `rclone serve s3` orders a listing by modification time. S3 orders it by the bytes of the keys.
#
# So a merge of two listings goes wrong, and an overwrite moves a key to another page.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null; rm -rf "$folder"' EXIT
cd "$folder"
free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
micromamba create -qy -p ./rclone -c conda-forge rclone=1.73.3 >/dev/null
mkdir data
HOME=$folder rclone/bin/rclone serve s3 --addr "127.0.0.1:$port" data >/dev/null 2>&1 &

s3() { curl -sf -H "content-type: text/plain" "http://127.0.0.1:$port/$1" "${@:2}"; }
s3 bucket -X PUT --retry 120 --retry-delay 1 --retry-all-errors
for key in b c a; do s3 "bucket/$key" -X PUT -d x; sleep 1.1; done
keys=$(s3 'bucket?list-type=2' | grep -oP '(?<=<Key>)[^<]*' | xargs)
echo "rclone 1.73.3 lists: $keys"
[ "$keys" = 'b c a' ]
