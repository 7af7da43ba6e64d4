#!/usr/bin/env bash
# With `encoding-type=url`, Ceph RGW encodes the keys of ListObjectVersions, but not NextKeyMarker.
#
# S3 encodes both, so boto3 decodes both. Its paginator then skips keys with `%`, without an error.
# Needs Debian 12. The packages are unpacked, and not installed.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null; rm -rf "$folder"' EXIT
cd "$folder"
free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
python3 -m venv venv && venv/bin/pip install -q boto3==1.35.99
mkdir -p lists/partial mon osd
apt=(apt-get -qq -o "Dir::State::Lists=$folder/lists" -o "Dir::Cache=$folder" -o "APT::Sandbox::User=$(id -un)")
"${apt[@]}" update
"${apt[@]}" install -s --reinstall --no-install-recommends {radosgw,ceph-mon,ceph-osd}'=16.2.15*' |
  awk '/^Inst/ { print $2 }' | xargs "${apt[@]}" download
for each in *.deb; do dpkg -x "$each" .; done
lib=$folder/usr/lib/x86_64-linux-gnu fsid=$(cat /proc/sys/kernel/random/uuid) monitor=v2:127.0.0.1:$(free_port)
export LD_LIBRARY_PATH=$lib:$lib/ceph:$folder/usr/lib:$folder/lib/x86_64-linux-gnu PATH=$folder/usr/bin:$PATH CEPH_CONF=$folder/conf
printf '%s\n' '[global]' "fsid=$fsid" "mon_host=$monitor" public_addr=127.0.0.1 auth_{cluster,service,client}_required=none \
  ms_mon_client_mode=crc {run_dir,crash_dir,rgw_data}="$folder" {,mon_cluster_}log_file=/dev/null "mon_data=$folder/mon" \
  "osd_data=$folder/osd" osd_objectstore=memstore osd_pool_default_{size=1,pg_num=4,pgp_num=4} osd_crush_chooseleaf_type=0 \
  "plugin_dir=$lib/ceph" "erasure_code_dir=$lib/ceph/erasure-code" "osd_class_dir=$lib/rados-classes" \
  "rgw_frontends=beast endpoint=127.0.0.1:$port" rgw_thread_pool_size=16 >conf
{
  monmaptool --create --fsid "$fsid" --addv a "[$monitor]" map
  ceph-mon -i a --mkfs --monmap map
  ceph-mon -f -i a &
  PYTHONPATH=usr/lib/python3/dist-packages /usr/bin/python3 usr/bin/ceph osd create
  ceph-osd -i 0 --mkfs
  ceph-osd -f -i 0 &
  radosgw-admin user create --uid u --display-name u --access-key a-user --secret a-secret
  radosgw -f &
  curl -sf --retry 120 --retry-delay 1 --retry-all-errors "http://127.0.0.1:$port"
} >/dev/null 2>&1

venv/bin/python - "http://127.0.0.1:$port" <<'PYTHON'
import sys, boto3
s3 = boto3.client('s3', 'us-east-1', endpoint_url=sys.argv[1], aws_access_key_id='a-user', aws_secret_access_key='a-secret')
s3.create_bucket(Bucket='bucket')
for n in range(5):
    s3.put_object(Bucket='bucket', Key=f'hour=10%3A00/part-{n}', Body=b'x')
pages = list(s3.get_paginator('list_object_versions').paginate(Bucket='bucket', PaginationConfig={'PageSize': 2}))
count = sum(len(page.get('Versions', [])) for page in pages)
print(f"Ceph RGW 16.2.15: {count} of 5 keys listed; the decoded marker is {pages[0]['NextKeyMarker']}")
sys.exit(count != 2)
PYTHON
