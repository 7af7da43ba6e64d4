import { fork } from 'node:child_process';
import type { SendHandle } from 'node:child_process';
import type { Socket } from 'node:net';

import type { ConfigSources } from '@azimuth/common';

import { openChannel } from '../channel';
import type { Channel } from '../channel';
import type { Handover, MainCalls, WorkerCalls } from './protocol';

/** A process that runs `runWorker`. Tests have others. */
export interface WorkerProcess extends Channel<WorkerCalls> {
  readonly pid: number | undefined;
  /** Resolves with the signal or the exit code. */
  readonly ended: Promise<string>;
  /** Sends a copy of the descriptor. `socket` must not read, and must stay open until `accept`. */
  handOver(message: Handover, socket: Socket): void;
  /** Asks a worker whose node has stopped to end. */
  release(): void;
  kill(): void;
}

export type Launch = (name: string, calls: MainCalls) => WorkerProcess;

/** The script and the arguments that make Node call `runWorker`. */
export type WorkerCommand = readonly [script: string, ...args: string[]];

/** Workers share the standard output, and so the log. Secrets reach them through the pipe. */
export function launcherOf(
  [script, ...args]: WorkerCommand,
  env: ConfigSources['env'] = {},
): Launch {
  const inherited = Object.entries(env).filter(([name]) => !name.startsWith('AZIMUTH_'));
  return (name, calls) => {
    const child = fork(script, [...args, name], {
      env: Object.fromEntries(inherited),
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      serialization: 'advanced',
    });
    const send = (message: object, handle?: SendHandle): void => {
      // A message to a worker that has died is lost, and `ended` tells of that.
      if (child.connected) child.send(message, handle, () => undefined);
    };
    const channel = openChannel<WorkerCalls>(calls, {
      send,
      onMessage: (listener) => child.on('message', listener),
    });
    const ended = new Promise<string>((resolve) => {
      child.on('error', (error) => resolve(error.message));
      child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
    }).finally(() => {
      child.removeAllListeners('message');
      channel.close();
    });
    return {
      ...channel,
      pid: child.pid,
      ended,
      // As `node:cluster` does. A `Socket` would be closed here, and would begin to read there.
      handOver: (message, socket) =>
        send(message, (socket as unknown as { _handle: SendHandle })._handle),
      release: () => (child.connected ? child.disconnect() : undefined),
      kill: () => void child.kill('SIGKILL'),
    };
  };
}
