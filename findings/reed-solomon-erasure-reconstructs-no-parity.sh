#!/usr/bin/env bash
# `reconstruct` of the npm package reed-solomon-erasure reports success, but leaves missing parity shards as they were.
#
# In the Rust crate that it wraps, `reconstruct` restores all shards, and `reconstruct_data` only the
# data shards. The package does not document the difference. A repair must call `encode` afterwards.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund reed-solomon-erasure@0.1.0

cat >run.js <<'JS'
const { encode, reconstruct } = require('reed-solomon-erasure');
const { memory } = require('reed-solomon-erasure/reed_solomon_erasure_bg');

// 2+2 shards of one byte, followed by the flags that say which are available.
const at = memory.grow(1) * 65536;
const bytes = () => new Uint8Array(memory.buffer, at, 8);
bytes().set([1, 2, 0, 0, 0, 1, 1, 0]);
encode(at, 1, 2, 2);
const encoded = bytes().slice(0, 4);
bytes()[0] = bytes()[3] = 0;
const status = reconstruct(at, 1, 2, 2, at + 4);
console.log(`encoded ${encoded}, status ${status}, reconstructed ${bytes().slice(0, 4)}`);
JS
output=$(node run.js)
echo "reed-solomon-erasure 0.1.0, without the first and the last shard: $output"
[ "$output" = 'encoded 1,2,7,4, status 0, reconstructed 1,2,7,0' ]
