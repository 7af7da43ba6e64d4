import { fork } from 'node:child_process';
import type { SendHandle } from 'node:child_process';
import type { Socket } from 'node:net';

import type { ConfigSources } from '@azimuth/common';

import { openChannel } from '../channel';
import type { Channel } from '../channel';
import type { Handover, MainCalls, WorkerCalls } from './protocol';

/** A handle to a child process that runs `runWorker`. Tests substitute fakes. */
export interface WorkerProcess extends Channel<WorkerCalls> {
  readonly pid: number | undefined;
  /** Resolves when the process exits, with the signal or the exit code. */
  readonly ended: Promise<string>;
  /** Passes a socket to the worker. Keep it paused and open until the worker acknowledges it. */
  handOver(message: Handover, socket: Socket): void;
  /** Disconnects IPC, which makes the worker exit. Stop the service that it runs first. */
  release(): void;
  kill(): void;
}

export type Launch = (name: string, calls: MainCalls) => WorkerProcess;

/** The script and the arguments that make Node call `runWorker`. */
export type WorkerCommand = readonly [script: string, ...args: string[]];

/** Returns a function that forks workers. They log to our stdout, and get secrets over IPC. */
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
      // Messages to a dead worker are dropped; `ended` reports its exit.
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
      // Send the raw handle, like `node:cluster`. Given a `Socket`, Node would close our copy and
      // start reading in the worker, before the worker has confirmed that it takes the connection.
      handOver: (message, socket) =>
        send(message, (socket as unknown as { _handle: SendHandle })._handle),
      release: () => (child.connected ? child.disconnect() : undefined),
      kill: () => void child.kill('SIGKILL'),
    };
  };
}
