#!/bin/bash
# Prints the npm packages of the program and of its console as a CycloneDX document.
set -euo pipefail
cd "$(dirname "$0")/.."
# Not `--omit=dev`: it also omits what both the program and a tool need, such as zod.
npm sbom --sbom-format cyclonedx --package-lock-only --workspace @azimuth/cli | node -e '
  const sbom = JSON.parse(fs.readFileSync(0));
  // These would make two builds of one commit differ. npm takes the name from the folder.
  delete sbom.serialNumber;
  delete sbom.metadata.timestamp;
  sbom.metadata.component.name = "azimuth";
  console.log(JSON.stringify(sbom));'
