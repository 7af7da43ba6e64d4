#!/bin/bash
# Copies a built checkout into DIR, with only the files and dependencies that run in production.
# The image and the Debian package both contain this directory.
#
# Usage: scripts/assemble.sh DIR
set -euo pipefail
mkdir "${1:?name a new directory}"
target=$(realpath "$1")
cd "$(dirname "$0")/.."
cp -r --parents .npmrc LICENSE package.json package-lock.json proto packages/cli/bin \
  packages/*/package.json packages/*/dist "$target"
scripts/sbom.sh >"$target/sbom.cdx.json"
cd "$target"
npm ci --omit=dev --ignore-scripts --workspace @azimuth/cli
# The bytecode fits only the Node that has built it, and differs from build to build.
rm -r packages/{simulator,testkit} .npmrc package-lock.json packages/cli/dist/*.bytecode
find . -type f \( -name '*.map' -o -name '*.ts' -o -name '*.[cm]ts' \) ! -name 'main.bundle.*' -delete
chmod -R u=rwX,go=rX .
find . -exec touch --no-dereference --date "@${SOURCE_DATE_EPOCH:-0}" {} +
