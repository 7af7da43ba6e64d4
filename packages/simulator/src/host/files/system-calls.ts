import type { Clock } from '@azimuth/common';

import { systemError } from './system-error';
import type { FileOperation, Volume } from './volume';

export interface CallingProcess {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly isAlive: boolean;
  readonly isOutOfDescriptors: boolean;
  post(delayMs: number, callback: () => void): unknown;
  onExit(listener: () => void): () => void;
  stall?(): void;
  resume?(): void;
}

/**
 * Runs `work` in a later event of the process, after the latency of the volume. So an operation
 * takes effect, and reads its caller's buffers, at the last possible moment. The promise of a dead
 * process never settles.
 */
export function submit<Result>(
  process: CallingProcess,
  volume: Volume,
  work: () => Result,
  isSync = false,
): Promise<Result> {
  return new Promise((resolve, reject: (error: Error) => void) => {
    const start = (): void => void process.post(volume.latencyMs(isSync), complete);
    const complete = (): void => {
      if (volume.isHung) {
        volume.afterHang(start);
        return;
      }
      try {
        resolve(work());
      } catch (error) {
        if (process.isAlive) reject(error as Error);
      }
    };
    start();
  });
}

/**
 * Begins a simulated file system call, and applies the volume's injected faults.
 *
 * @throws an injected error; ESRCH if the calling process has been killed
 */
export function enter(
  process: CallingProcess,
  volume: Volume,
  operation: FileOperation,
  path: string,
): void {
  const code = process.isAlive ? volume.faultOf(operation, path) : null;
  if (!process.isAlive) throw systemError('ESRCH', path);
  if (code !== null) throw systemError(code, path);
  if (volume.isHung && operation !== 'lookup' && operation !== 'read') {
    // The simulator cannot block inside a synchronous call, so freeze the process once it yields.
    process.stall?.();
    volume.afterHang(() => process.resume?.());
  }
}
