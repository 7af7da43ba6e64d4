#!/usr/bin/env bash
# After `require('msgpackr')`, a program can no longer set UV_THREADPOOL_SIZE for itself.
#
# msgpackr 2.1.3 loads its optional native part, whose loader asks detect-libc 2.1.2 for the C
# library. The synchronous answer closes a file with the asynchronous `fs.close`. That starts libuv's
# pool with its 4 threads, and nothing says so. packages/cli/bin/azimuth.js sets the variable first.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund msgpackr@2.1.3 msgpackr-extract@3.0.7 detect-libc@2.1.2

cat >threads.js <<'JS'
const fs = require('node:fs');
const count = () => fs.readdirSync('/proc/self/task').length;
const before = count();
if (process.argv[2]) require(process.argv[2]);
process.env.UV_THREADPOOL_SIZE = '32';
fs.stat('.', () => process.stdout.write(`${count() - before}`));
JS
unset UV_THREADPOOL_SIZE
output="$(node threads.js) $(node threads.js msgpackr)"
echo "Node $(node --version), threads of the pool without and with msgpackr 2.1.3: $output"
[ "$output" = '32 4' ]
