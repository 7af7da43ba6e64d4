#!/bin/bash
# Builds a Debian package from a built checkout. It contains the Node.js that runs this script,
# because the one of Debian 12 is too old. Use a build from nodejs.org, which needs no libnode.
#
# Usage: scripts/build-deb.sh [OUTPUT_DIRECTORY]
set -euo pipefail
umask 022
output=$(realpath "${1:-.}")
cd "$(dirname "$0")/.."
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
mkdir -p "$root"/{DEBIAN,usr/lib} "$output"
scripts/assemble.sh "$root/usr/lib/azimuth"
install "$(node -p process.execPath)" "$root/usr/lib/azimuth/node"
install -D deploy/debian/azimuth "$root/usr/bin/azimuth"
install -Dm644 deploy/systemd/azimuth.service "$root/lib/systemd/system/azimuth.service"
install -Dm600 deploy/systemd/azimuth.env "$root/etc/default/azimuth"
install deploy/debian/{postinst,prerm} "$root/DEBIAN"
echo /etc/default/azimuth >"$root/DEBIAN/conffiles"
# For dpkg, 1.0.0-rc.1 is newer than 1.0.0, and 1.0.0~rc.1 is older.
version=$(node -p 'require("./package.json").version.replace("-", "~")')
sed "s/@VERSION@/$version/; s/@ARCH@/$(dpkg --print-architecture)/" \
  deploy/debian/control >"$root/DEBIAN/control"
dpkg-deb --root-owner-group -Zgzip --build "$root" "$output"
