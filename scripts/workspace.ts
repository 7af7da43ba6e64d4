import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The package names of each layer, lowest layer first. A package imports only earlier ones. */
export const LAYERS = JSON.parse(readFileSync(join(__dirname, '../layers.json'), 'utf8')) as Record<
  string,
  string[]
>;

/** The folders in `packages/` that are packages. Others may hold the output of an older build. */
export const PACKAGES = Object.values(LAYERS).flat();
