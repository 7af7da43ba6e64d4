import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { StoreError } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { verifyTrail } from '@azimuth/jobs';

import type { AdminCaller } from '../api/admin-caller';

const FILE_BYTES_MAX = 64 * 1024 * 1024;
const TRAIL_IS_OFF = 'the trail is off; pass --until to check the time when it was on';

/**
 * Checks that audit logging is on, and that no log file of `period` is missing or changed in the
 * downloaded copy in `directory`. Runs on the caller's machine, where that copy is.
 *
 * @throws StoreError NOT_FOUND if the directory does not exist
 */
export async function verifyTrailCopy(
  files: FileSystem,
  admin: Pick<AdminCaller, 'call'>,
  directory: string,
  period: { readonly sinceMs?: number | undefined; readonly untilMs?: number | undefined },
) {
  const { sinceMs = 0, untilMs = Infinity } = period;
  if (!files.existsSync(directory)) throw new StoreError('NOT_FOUND', { directory });
  const isExpected = (timeMs: number): boolean => timeMs >= sinceMs && timeMs <= untilMs;
  // Ask where the audit logs end before calling `ProbeAuditTrail`. That call may write new log
  // files, which would then be reported as missing from the local copy.
  const chains = await admin.call('ListAuditTrailChains', {});
  const { events, problems } = await verifyTrail(
    readFiles(files, directory),
    new Map(chains),
    isExpected,
  );
  const stops = await admin.call('ProbeAuditTrail', period);
  return {
    events,
    chains: chains.filter(([, { timeMs }]) => timeMs >= sinceMs),
    problems: [...problems, ...(stops ?? (untilMs === Infinity ? [TRAIL_IS_OFF] : []))],
  };
}

/** Yields each audit file's name and text. Blocking I/O would stall the admin keep-alives. */
async function* readFiles(
  files: FileSystem,
  directory: string,
  folder = '',
): AsyncGenerator<readonly [string, string]> {
  for (const entry of await files.readdir(join(directory, folder))) {
    const name = join(folder, entry);
    const { kind } = await files.stat(join(directory, name));
    if (kind === 'directory') yield* readFiles(files, directory, name);
    if (kind !== 'file' || !/\.json(?:\.gz)?$/.test(name)) continue;
    let content: Buffer = await files.readFile(join(directory, name));
    try {
      if (name.endsWith('.gz')) content = gunzipSync(content, { maxOutputLength: FILE_BYTES_MAX });
    } catch {
      // Yield a file that fails to decompress as it is, so that verification reports it.
    }
    yield [name, content.toString()];
  }
}
