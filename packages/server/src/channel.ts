import { refusalError, StoreError } from '@azimuth/common';
import { createBirpc } from 'birpc';

type Functions<Calls> = { [Name in keyof Calls]: (...args: never[]) => unknown };

/** The other end. Calls reject with its StoreError, or with UNAVAILABLE when it has gone. */
export interface Channel<Calls extends Functions<Calls>> {
  call<Name extends keyof Calls>(
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>>;
  /** A call without an answer. */
  tell<Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>): void;
}

export interface Pipe {
  send(message: object): void;
  onMessage(listener: (message: unknown) => void): void;
}

/**
 * Serves `own` over a pipe that carries plain data, and calls the other end.
 *
 * @param reason of the error with which calls fail after `close`
 */
export function openChannel<Remote extends Functions<Remote>>(
  own: object,
  pipe: Pipe,
  reason = 'the worker has ended',
): Channel<Remote> & { close(): void } {
  const gone = (): StoreError => new StoreError('UNAVAILABLE', { reason });
  const rpc = createBirpc<Record<string, (...args: unknown[]) => unknown>, object>(own, {
    post: (message: object) => pipe.send(message),
    on: (listener) => pipe.onMessage(listener),
    timeout: -1,
    // A clone of an error has only its message and its stack.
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
