/** A child process of `flipBytes`. It prints one JSON line for each outcome: `[kind, outcome]`. */
import { mkdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { seededRandom } from '@azimuth/common';

import type { FlipOutcome } from './flipped-byte';
import { METADATA_FILE_KINDS, MetadataRot } from './metadata-rot';
import type { MetadataFileKind } from './metadata-rot';
import { STORAGE_FILE_KINDS, StorageRot } from './storage-rot';

export interface Batch {
  readonly directory: string;
  readonly seed: number;
  readonly flips: number;
  /** True flips nothing, and recovers the directory of a batch that LevelDB has crashed. */
  readonly isRecovery?: boolean;
}

/** Prints one outcome. The write is synchronous, so that a crash loses none. */
function report(kind: string, outcome: FlipOutcome): void {
  writeSync(process.stdout.fd, `${JSON.stringify([kind, outcome])}\n`);
}

async function run({ directory, seed, flips, isRecovery }: Batch): Promise<void> {
  mkdirSync(join(directory, 'disk'), { recursive: true });
  const storage = new StorageRot(join(directory, 'disk'), seededRandom(seed));
  const metadata = new MetadataRot(join(directory, 'metadata'), seededRandom(seed + 1));
  const kinds = [
    ...STORAGE_FILE_KINDS.map((kind) => ({ kind, flip: () => storage.flip(kind) })),
    ...(Object.keys(METADATA_FILE_KINDS) as MetadataFileKind[]).map((kind) => ({
      kind,
      flip: () => metadata.flip(kind),
    })),
  ];
  if (isRecovery) {
    const isIntact = (await storage.rebuildIndex()) && (await metadata.rebuildState());
    report('any, after a crash of LevelDB', isIntact ? 'repaired' : 'WRONG');
  } else {
    await storage.prepare();
    await metadata.prepare();
    for (let count = 0; count < flips; count += 1) {
      const { kind, flip } = kinds[count % kinds.length]!;
      report(kind, await flip());
    }
  }
  await storage.close();
  await metadata.close();
}

void run(JSON.parse(process.argv[2]!) as Batch);
