/**
 * Copies the version of package.json to the workspaces, the lock file and the chart.
 * `npm version X` runs this. With `--check`, it fails when a copy differs.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { PACKAGES } from './workspace';

const ROOT = join(__dirname, '..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

export const { version: VERSION } = JSON.parse(read('package.json')) as { version: string };

/** The version of one of our packages, or of a dependency on one. */
const IN_MANIFEST = /(?<="name": "@?azimuth[^"]*",\s+"version": "|"@azimuth\/[^"]+": ")[^"]+(?=")/g;
const IN_CHART = /(?<=^(?:version|appVersion): ).+/gm;

function copyVersion(isCheck: boolean): void {
  const manifests = PACKAGES.map((n) => `packages/${n}/package.json`);
  for (const path of [...manifests, 'package-lock.json', 'deploy/helm/azimuth/Chart.yaml']) {
    const text = read(path).replace(path.endsWith('.json') ? IN_MANIFEST : IN_CHART, VERSION);
    if (text === read(path)) continue;
    if (isCheck) throw new Error(`${path} has another version than ${VERSION}: npm run version`);
    writeFileSync(join(ROOT, path), text);
  }
}

if (require.main === module) copyVersion(process.argv.includes('--check'));
