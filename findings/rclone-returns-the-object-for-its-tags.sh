#!/usr/bin/env bash
# `rclone serve s3` responds to GetObjectTagging with 200 and the bytes of the object.
#
# A store without tags should return 501 or an empty tag set. Here a client parses the object as its tags.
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
s3 bucket/key -X PUT -d 'the bytes'
tags=$(s3 'bucket/key?tagging')
echo "rclone 1.73.3, GET ?tagging: $tags"
[ "$tags" = 'the bytes' ]
