#!/usr/bin/env bash
# In LevelDB, reads alone cause writes, and a few thousand of them can rewrite the whole database.
#
# A lookup that passes one table and goes on to another is charged to the first, even when a Bloom
# filter has answered at once. After one such lookup for each 16 KiB of its size, that table is
# merged into the next level ("seek compaction"). A small table with random keys overlaps all tables
# below it. `classic-level` 3.0.0 (LevelDB 1.20) has no option to turn this off.
#
# Seen: a store of 20 MB gets 200 new keys. Without reads, it writes under 1 MB more. With 5,000
# random reads, it writes all 20 MB again.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund classic-level@3.0.0

cat >run.js <<'JS'
const { randomBytes, randomInt } = require('node:crypto');
const { readdirSync, statSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { ClassicLevel } = require('classic-level');

const tables = (path) => readdirSync(path).filter((name) => name.endsWith('.ldb'));

async function rewrittenShare(path, reads) {
  const db = new ClassicLevel(path);
  const put = async (count) => {
    const keys = Array.from({ length: count }, () => randomBytes(8).toString('hex'));
    const value = () => randomBytes(75).toString('base64');
    await db.batch(keys.map((key) => ({ type: 'put', key, value: value() })));
    return keys;
  };
  const keys = await put(170_000);
  await db.compactRange('0', 'g');
  const old = new Set(tables(path));
  await put(200);
  // A range without keys only writes the memory table to a file.
  await db.compactRange('!', '!');
  for (let read = 0; read < reads; read += 1) await db.get(keys[randomInt(keys.length)]);
  await sleep(5_000);
  await db.close();
  const bytes = (names) => names.reduce((sum, name) => sum + statSync(`${path}/${name}`).size, 0);
  const all = tables(path);
  return Math.round((100 * bytes(all.filter((name) => !old.has(name)))) / bytes(all));
}

rewrittenShare('quiet', 0).then(async (quiet) => {
  console.log(`without reads ${quiet} %, with reads ${await rewrittenShare('read', 5_000)} %`);
});
JS

seen=$(node run.js)
echo "classic-level 3.0.0, share of the tables that is new: $seen"
[ "$seen" = 'without reads 0 %, with reads 100 %' ]
