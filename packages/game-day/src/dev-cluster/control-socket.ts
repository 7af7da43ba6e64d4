import { once } from 'node:events';
import { closeSync, openSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { join } from 'node:path';

import { listenOn, refusalError, StoreError } from '@azimuth/common';
import type { ErrorDetail, Faults } from '@azimuth/common';

import { startHint } from './cluster-document';
import type { AddableRole } from './dev-layout';
import type { ScopedRule } from './links/link-rule';

export const CONTROL_ACTIONS = ['kill', 'freeze', 'thaw', 'start', 'separate'] as const;
export type ControlAction = (typeof CONTROL_ACTIONS)[number];

/**
 * A request over `DIR/control.sock`, to which only the owner of DIR has access. Request and
 * response are one line of JSON each.
 */
export type ControlRequest = {
  /** The region to act on. Default: the first one. */
  readonly region?: string | null;
} & (
  | {
      readonly action: ControlAction;
      readonly scope: 'zone' | 'node';
      readonly names: readonly string[];
    }
  | { readonly action: 'set-links'; readonly rules: readonly ScopedRule[] }
  | { readonly action: 'heal-links' }
  | { readonly action: 'ping' }
  | { readonly action: 'add-node'; readonly role: AddableRole; readonly zone: string }
  | { readonly action: 'remove-node'; readonly name: string }
  | { readonly action: 'set-faults'; readonly names: readonly string[]; readonly faults: Faults }
);

export type ControlResponse =
  | { readonly ok: true; readonly nodes: readonly string[] }
  | { readonly ok: false; readonly code: string; readonly detail: ErrorDetail };

const LINE_BYTES_MAX = 64 * 1024;
/** Maximum Unix socket path length. `sun_path` holds 108 bytes on Linux, 104 on macOS. */
const SOCKET_PATH_BYTES_MAX = 100;

/**
 * Calls `use` with a socket path that is short enough for the kernel. For a long directory name,
 * the path goes through a file descriptor.
 */
async function withSocketPath<T>(directory: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = join(directory, 'control.sock');
  if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return use(path);
  const descriptor = openSync(directory, 'r');
  try {
    return await use(`/proc/self/fd/${descriptor}/control.sock`);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Listens for control requests and responds to each with the result of `handle`.
 *
 * @throws StoreError ALREADY_EXISTS when another launcher listens there.
 */
export async function openControlSocket(
  directory: string,
  handle: (request: ControlRequest) => Promise<readonly string[]>,
): Promise<{ close(): void }> {
  if ((await sendControl(directory, { action: 'ping' }).catch(() => null)) !== null) {
    throw new StoreError('ALREADY_EXISTS', {
      reason: `a cluster already runs in ${directory}`,
      hint: 'stop it, or choose another directory with --data',
    });
  }
  const server = createServer((socket) => {
    readLine(socket)
      .then((line) => handle(JSON.parse(line) as ControlRequest))
      .then((nodes) => ({ ok: true as const, nodes }))
      .catch((error: unknown): ControlResponse => {
        const known = error instanceof StoreError ? error : new StoreError('INTERNAL', {}, error);
        return { ok: false, code: known.code, detail: known.detail };
      })
      .then((response: ControlResponse) => socket.end(`${JSON.stringify(response)}\n`))
      .catch(() => socket.destroy());
  });
  await withSocketPath(directory, (path) => {
    rmSync(path, { force: true });
    return listenOn(server, { path });
  });
  return {
    close: () => {
      server.close();
      rmSync(join(directory, 'control.sock'), { force: true });
    },
  };
}

/**
 * Sends a request to the `azimuth dev` process of `directory`. Returns the affected nodes.
 *
 * @throws StoreError UNAVAILABLE when no such process runs, or the error that it responds with.
 */
export function sendControl(
  directory: string,
  request: ControlRequest,
): Promise<readonly string[]> {
  return withSocketPath(directory, async (path) => {
    const socket = connect(path);
    socket.on('error', () => undefined);
    let line: string;
    try {
      await once(socket, 'connect');
      socket.write(`${JSON.stringify(request)}\n`);
      line = await readLine(socket);
    } catch (error) {
      const reason = `no development cluster responds in ${directory}`;
      throw new StoreError('UNAVAILABLE', { reason, hint: startHint(directory) }, error);
    } finally {
      socket.destroy();
    }
    const response = JSON.parse(line) as ControlResponse;
    if (response.ok) return response.nodes;
    throw refusalError(response);
  });
}

function readLine(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    socket.setEncoding('utf8');
    socket.on('data', (chunk: string) => {
      text += chunk;
      const end = text.indexOf('\n');
      if (end >= 0) resolve(text.slice(0, end));
      else if (text.length > LINE_BYTES_MAX) reject(new StoreError('INVALID_ARGUMENT'));
    });
    socket.once('error', reject);
    socket.once('close', () => reject(new StoreError('UNAVAILABLE')));
  });
}
