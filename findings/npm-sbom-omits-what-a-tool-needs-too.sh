#!/usr/bin/env bash
# `npm sbom --omit=dev` leaves out a production dependency when a development tool needs it too.
#
# `npm ci --omit=dev` installs that package, so it ships, but the SBOM does not name it. Nothing warns.
# scripts/sbom.sh does not use the option.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
mkdir "$folder"/{tool,project}
npm install --silent --no-audit --no-fund --prefix "$folder/tool" npm@11.19.1
npm() { "$folder/tool/node_modules/.bin/npm" --silent --no-audit --no-fund "$@"; }
cd "$folder/project"
count() { npm sbom --sbom-format cyclonedx --omit=dev | grep -c '"name": "ms"' || true; }

npm init --yes >/dev/null
npm install ms@2.1.3
alone=$(count)
npm install --save-dev debug@4.4.3
npm ci --omit=dev
test -d node_modules/ms
output="$alone $(count)"
echo "npm 11.19.1, ms in the SBOM without and with a tool that needs it: $output"
[ "$output" = '1 0' ]
