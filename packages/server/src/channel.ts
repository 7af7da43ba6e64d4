import { refusalError, StoreError } from '@azimuth/common';
import { createBirpc } from 'birpc';

type Functions<Calls> = { [Name in keyof Calls]: (...args: never[]) => unknown };

/** An RPC client over a `Pipe`. Calls reject with the peer's StoreError, or UNAVAILABLE. */
export interface Channel<Calls extends Functions<Calls>> {
  call<Name extends keyof Calls>(
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>>;
  /** Sends a one-way call, which has no response. */
  tell<Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>): void;
}

export interface Pipe {
  send(message: object): void;
  onMessage(listener: (message: unknown) => void): void;
}

/**
 * Opens two-way RPC over a message pipe: serves the methods of `own`, and calls the peer's.
 *
 * @param reason the error reason with which calls fail after `close`
 */
export function openChannel<Remote extends Functions<Remote>>(
  own: object,
  pipe: Pipe,
  reason = 'the worker has exited',
): Channel<Remote> & { close(): void } {
  const gone = (): StoreError => new StoreError('UNAVAILABLE', { reason });
  const rpc = createBirpc<Record<string, (...args: unknown[]) => unknown>, object>(own, {
    post: (message: object) => pipe.send(message),
    on: (listener) => pipe.onMessage(listener),
    timeout: -1,
    // Send a StoreError's code and detail explicitly: cloning keeps only message and stack.
    serialize: (message: { e?: unknown }) =>
      message.e instanceof StoreError
        ? { ...message, e: { code: message.e.code, detail: message.e.detail } }
        : message,
    deserialize: (message: { e?: Error | StoreError }) =>
      message.e !== undefined && 'detail' in message.e
        ? { ...message, e: refusalError(message.e) }
        : message,
  });
  return {
    call: (name, ...args) =>
      (rpc.$closed ? Promise.reject(gone()) : rpc.$call(String(name), ...args)) as Promise<never>,
    tell(name, ...args) {
      if (!rpc.$closed) void rpc.$callEvent(String(name), ...args);
    },
    close: () => rpc.$close(gone()),
  };
}
