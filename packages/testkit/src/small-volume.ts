import { execFileSync } from 'node:child_process';
import {
  closeSync,
  mkdtempSync,
  openSync,
  rmSync,
  rmdirSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const CHUNK_BYTES = 1024 * 1024;
const FILLER_NAME = 'filler';

/** A separate small file system that tests can fill. */
export interface SmallVolume {
  /** Writes a filler file until only `freeBytes` are left. Default: 0. */
  fill(freeBytes?: number): void;
  /** Removes the file that `fill` wrote. */
  clear(): void;
  unmount(): void;
}

/** Mounts a file system in memory at the directory `path`. Needs root. */
export function mountSmallVolume(path: string, sizeBytes: number): SmallVolume {
  run('mount', '-t', 'tmpfs', '-o', `size=${sizeBytes},mode=700`, 'azimuth-test', path);
  const filler = join(path, FILLER_NAME);
  const freeBytes = (): number => {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  };
  return {
    fill: (leftBytes = 0) => fillWith(filler, () => freeBytes() - leftBytes),
    clear: () => rmSync(filler, { force: true }),
    // Unmount lazily, because the kernel closes the last files of a killed process a little later.
    unmount: () => run('umount', '--lazy', path),
  };
}

/** True if tests may mount file systems here. */
export function canMountVolumes(): boolean {
  const path = mkdtempSync(join(tmpdir(), 'azimuth-volume-'));
  try {
    mountSmallVolume(path, CHUNK_BYTES).unmount();
    return true;
  } catch {
    return false;
  } finally {
    rmdirSync(path);
  }
}

function fillWith(path: string, spareBytes: () => number): void {
  const file = openSync(path, 'a', 0o600);
  try {
    for (let sizeBytes = CHUNK_BYTES; sizeBytes >= 1;) {
      try {
        if (spareBytes() >= sizeBytes) {
          writeSync(file, Buffer.alloc(sizeBytes, 1));
          continue;
        }
      } catch {
        // The write failed because another process took the space. Retry with a smaller chunk.
      }
      sizeBytes = Math.floor(sizeBytes / 2);
    }
  } finally {
    closeSync(file);
  }
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
