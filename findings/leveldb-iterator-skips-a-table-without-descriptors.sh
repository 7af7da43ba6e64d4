#!/usr/bin/env bash
# When the process has no free file descriptor, a range read of an intact LevelDB returns wrong keys
# and no error.
#
# An iterator skips a table that it cannot open, and only notes that in its status. `classic-level`
# 3.0.0 reads the status when the iterator ends, which a read with a `limit` never reaches.
#
# Seen: the first two of the keys a, b, c, d are "b,c". Without the limit, the read fails.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund classic-level@3.0.0

cat >run.js <<'JS'
const { closeSync, openSync } = require('node:fs');
const { ClassicLevel } = require('classic-level');

(async () => {
  const db = new ClassicLevel('db');
  await db.put('a', '1');
  await db.compactRange('a', 'z');
  await db.close();
  await db.open();
  for (const key of 'bcd') await db.put(key, '1');
  const held = [];
  try {
    for (;;) held.push(openSync('/dev/null'));
  } catch {}
  const read = (options) => db.keys(options).all().then(String, ({ code }) => code);
  const seen = [await read({ limit: 2 }), await read({})];
  held.forEach((descriptor) => closeSync(descriptor));
  console.log([...seen, await read({ limit: 2 })].join(' '));
})();
JS

seen=$(ulimit -n 128 && node run.js)
echo "classic-level 3.0.0, with a limit, without one, and with descriptors again: $seen"
[ "$seen" = 'b,c LEVEL_IO_ERROR a,b' ]
