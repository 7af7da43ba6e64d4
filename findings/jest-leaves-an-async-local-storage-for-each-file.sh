#!/usr/bin/env bash
# Jest gets slower with each test file that a worker has run.
#
# jest-circus 30.5.2 makes an AsyncLocalStorage for each test file and never disables it. Node 20
# copies the store of every enabled one to each new promise. So a test with many promises is
# slower at the end of a long run than alone. test/jest/runtime.js avoids this.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund jest@30.5.2

# A promise has one symbol of this name for each enabled storage.
for number in 1 2 3; do
  cat >"$number.test.js" <<'JS'
it('counts the stores of a promise', () => {
  const symbols = Object.getOwnPropertySymbols(Promise.resolve());
  const stores = symbols.filter((each) => each.description === 'kResourceStore');
  process.stdout.write(`${stores.length} `);
});
JS
done
output=$(npx jest --runInBand 2>/dev/null)
echo "jest 30.5.2 on Node $(node --version), stores of a promise in three files: $output"
[ "$output" = '1 2 3 ' ]
