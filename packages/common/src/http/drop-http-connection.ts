import type { Socket } from 'node:net';

/**
 * Destroys a connection of Node's HTTP server, and stops its parser, which would otherwise still
 * process thousands of buffered pipelined requests. For lack of a public API, this overwrites a
 * private parser callback. Node resets it before it reuses the parser.
 */
export function dropHttpConnection(socket: Socket): void {
  const { parser } = socket as Socket & { parser?: { onIncoming: () => number } | null };
  if (parser != null) parser.onIncoming = () => LLHTTP_ERROR;
  socket.destroy();
}

/** The callback result that makes llhttp, Node's HTTP parser, abort. */
const LLHTTP_ERROR = -1;
