#!/usr/bin/env bash
# Usage: programs.sh CLIENT NAME...   See ../special-characters.test.ts for the contract.
# Each function stores the directory `in` below the prefix $name, and restores it as `out`.
# $escaped is the prefix for programs that percent-decode a URL.
set -euo pipefail

run_aws() {
  aws --endpoint-url "$AWS_ENDPOINT_URL" s3 sync in "s3://$BUCKET/$name/"
  aws --endpoint-url "$AWS_ENDPOINT_URL" s3 sync "s3://$BUCKET/$name/" out
}

run_mc() {
  mc alias set store "$AWS_ENDPOINT_URL" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"
  mc mirror in "store/$BUCKET/$name/"
  mc mirror "store/$BUCKET/$name/" out
}

run_rclone() {
  local remote=":s3,provider=Other,env_auth,endpoint='$AWS_ENDPOINT_URL':$BUCKET/$name"
  rclone copy in "$remote"
  rclone copy "$remote" out
}

run_s3cmd() {
  local options=(--config=/dev/null --no-ssl "--host=$HOST" "--host-bucket=$HOST")
  s3cmd "${options[@]}" sync in/ "s3://$BUCKET/$name/"
  s3cmd "${options[@]}" sync "s3://$BUCKET/$name/" out/
}

run_s5cmd() {
  s5cmd --endpoint-url "$AWS_ENDPOINT_URL" cp 'in/*' "s3://$BUCKET/$name/"
  s5cmd --endpoint-url "$AWS_ENDPOINT_URL" cp "s3://$BUCKET/$name/*" out/
}

mounted() (
  mkdir -p mount
  s3fs "$BUCKET" mount -o "url=$AWS_ENDPOINT_URL,use_path_request_style"
  trap 'fusermount -u mount' EXIT
  "$@"
)

run_s3fs() {
  mounted cp -r in "mount/$name"
  mounted cp -rT "mount/$name" out
}

run_hadoop() {
  echo '<configuration/>' >core-site.xml
  local shell=(java -cp ".:$CLASSPATH" -XX:TieredStopAtLevel=1 org.apache.hadoop.fs.FsShell
    "-Dfs.s3a.endpoint=$AWS_ENDPOINT_URL" "-Dfs.s3a.endpoint.region=$AWS_REGION"
    -Dfs.s3a.path.style.access=true "-Dfs.s3a.buffer.dir=$PWD")
  "${shell[@]}" -put in "s3a://$BUCKET/$name"
  "${shell[@]}" -get "s3a://$BUCKET/$name/*" out
}

run_duckdb() {
  # conda-forge builds the extension itself, so it lacks DuckDB's signature.
  duckdb -unsigned -bail -c "
    LOAD httpfs;
    CREATE SECRET (TYPE s3, KEY_ID '$AWS_ACCESS_KEY_ID', SECRET '$AWS_SECRET_ACCESS_KEY',
      REGION '$AWS_REGION', ENDPOINT '$HOST', URL_STYLE 'path', USE_SSL false);
    COPY (SELECT '$name' AS v) TO 's3://$BUCKET/$name/$name' (FORMAT parquet);
    COPY (SELECT v FROM read_parquet('s3://$BUCKET/$name/*')) TO 'out/$name' (HEADER false);"
}

run_restic() {
  export RESTIC_REPOSITORY="s3:$AWS_ENDPOINT_URL/$BUCKET/$escaped" RESTIC_PASSWORD=test
  restic init
  (cd in && restic --no-cache backup .)
  restic --no-cache restore latest --target out
}

run_duplicity() {
  local options=(--no-encryption --s3-endpoint-url "$AWS_ENDPOINT_URL")
  duplicity full "${options[@]}" --archive-dir writer in "boto3+s3://$BUCKET/$escaped"
  duplicity restore "${options[@]}" --archive-dir reader "boto3+s3://$BUCKET/$escaped" out
}

run_git-annex() (
  cd in
  git init
  git config user.name test
  git config user.email test@example.test
  git config annex.security.allowed-ip-addresses all
  git annex init
  git annex initremote store type=S3 encryption=none signature=v2 requeststyle=path protocol=http \
    "host=${HOST%:*}" "port=${HOST#*:}" "bucket=$BUCKET" "fileprefix=$name/"
  git annex add .
  git annex move --to store
  git annex get .
  cp -L "$name" ../out
)

run_litestream() {
  local sql='import sqlite3, sys
for (value,) in sqlite3.connect(sys.argv[1]).execute(sys.argv[2]): print(value)'
  python3 -c "$sql" db "CREATE TABLE names AS SELECT '$name'"
  cat >litestream.yml <<YAML
dbs:
  - path: $PWD/db
    replica: { type: s3, bucket: $BUCKET, path: '$name', endpoint: '$AWS_ENDPOINT_URL' }
YAML
  litestream replicate -config litestream.yml -once
  litestream restore -config litestream.yml -o restored "$PWD/db"
  python3 -c "$sql" restored 'SELECT * FROM names' >"out/$name"
}

# Selecting a workspace lists the prefix.
keep_state() {
  cat >main.tf <<HCL
terraform {
  backend "s3" {
    bucket                      = "$BUCKET"
    workspace_key_prefix        = "$name"
    key                         = "$name"
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
  }
}
output "name" { value = file("in/$name") }
HCL
  export CHECKPOINT_DISABLE=1
  "$1" init
  "$1" workspace new test
  "$1" apply -auto-approve
  "$1" workspace select test
  "$1" output -raw name >"out/$name"
}

run_tofu() { keep_state tofu; }

run_terraform() { keep_state terraform; }

for name in "${@:2}"; do
  escaped=${name//%/%25}
  cd "$(mktemp -d -p "$HOME")"
  mkdir in out
  echo "$name" >"in/$name"
  "run_$1" >&2
  cat out/*
done
