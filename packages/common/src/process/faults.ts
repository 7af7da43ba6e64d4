import * as z from 'zod';

import type { Clock } from '../clock';
import type { FileSystem } from '../files/file-system';
import type { Logger } from '../logger';
import { StoreError } from '../store-error';

const faultsSchema = z.object({
  /** Extra delay of every disk access. */
  diskDelayMs: z.number().min(0).max(60_000).default(0),
  /** Every write fails with ENOSPC. */
  isDiskFull: z.boolean().default(false),
  /** Accesses of these kinds fail with EIO. */
  diskErrors: z.enum(['none', 'read', 'write', 'all']).default('none'),
  /** Offset of the wall clock from the true time. */
  wallOffsetMs: z.number().int().default(0),
});

/** Faults that a process of a development cluster simulates, for game days. */
export type Faults = z.infer<typeof faultsSchema>;

export const NO_FAULTS: Faults = faultsSchema.parse({});

const POLL_INTERVAL_MS = 250;
/**
 * The addresses on which fault injection is allowed, because no production cluster uses them:
 * loopback, and the test networks of RFC 2544 (198.18.0.0/15).
 */
const HARMLESS_HOST = /^(127\.0\.0\.1|198\.1[89]\.\d{1,3}\.\d{1,3})$/;

export interface FaultSource {
  current(): Faults;
  close(): void;
}

/**
 * Polls the file, if any, that tells a process which faults to simulate.
 *
 * @throws StoreError INVALID_ARGUMENT when the host is neither loopback nor in a test network. So
 *   no configuration can cause faults in a production cluster.
 */
export function openFaults(
  config: { readonly faultsFile?: string | undefined; readonly host: string },
  {
    files,
    clock,
    logger,
  }: { readonly files: FileSystem; readonly clock: Clock; readonly logger: Logger },
): FaultSource | null {
  const { faultsFile, host } = config;
  if (faultsFile === undefined) return null;
  if (!HARMLESS_HOST.test(host)) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: 'only nodes on loopback may inject faults',
      faultsFile,
    });
  }
  logger.warn({ faultsFile }, 'fault injection is on: for development clusters only');
  let text = '';
  let faults = NO_FAULTS;
  let cancel: () => void = () => undefined;
  const poll = (): void => {
    const found = readText(files, faultsFile);
    if (found !== text) {
      text = found;
      faults = parseFaults(found, logger);
      logger.warn({ ...faults }, 'injected faults changed');
    }
    cancel = clock.schedule(POLL_INTERVAL_MS, poll);
  };
  poll();
  return { current: () => faults, close: () => cancel() };
}

/** Returns `clock` with its wall time shifted by the injected `wallOffsetMs`, if any. */
export function steppedClock(clock: Clock, faults: FaultSource | null): Clock {
  if (faults === null) return clock;
  return { ...clock, inner: clock, wallMs: () => clock.wallMs() + faults.current().wallOffsetMs };
}

/** The kinds of disk I/O for fault injection. `sync` needs no space, so a full disk allows it. */
export type DiskAccess = 'read' | 'write' | 'sync';

export interface DiskFaultOptions {
  readonly faults: FaultSource;
  readonly clock: Clock;
}

/** Waits as long as a slow disk would. Returns the error code of the access, if it fails. */
export async function injectDiskFault(
  access: DiskAccess,
  { faults, clock }: DiskFaultOptions,
): Promise<'EIO' | 'ENOSPC' | null> {
  const { diskDelayMs, diskErrors, isDiskFull } = faults.current();
  if (diskDelayMs > 0) await clock.sleep(diskDelayMs);
  if (diskErrors === 'all' || diskErrors === (access === 'read' ? 'read' : 'write')) return 'EIO';
  return isDiskFull && access === 'write' ? 'ENOSPC' : null;
}

function readText(files: FileSystem, path: string): string {
  try {
    return files.readFileSync(path).toString();
  } catch {
    return '';
  }
}

function parseFaults(text: string, logger: Logger): Faults {
  if (text === '') return NO_FAULTS;
  try {
    return faultsSchema.parse(JSON.parse(text));
  } catch (error) {
    logger.error({ error }, 'faults file is invalid; injecting no faults');
    return NO_FAULTS;
  }
}
