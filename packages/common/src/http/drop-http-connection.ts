import type { Socket } from 'node:net';

/**
 * Destroys a connection of Node's HTTP server, and stops its parser. `destroy` alone lets the
 * parser go through the rest of its read, and make a request and a response for each of up to 3,600
 * heads. There is no public API for this. Node sets `onIncoming` anew for the next connection.
 */
export function dropHttpConnection(socket: Socket): void {
  const { parser } = socket as Socket & { parser?: { onIncoming: () => number } | null };
  if (parser != null) parser.onIncoming = () => LLHTTP_ERROR;
  socket.destroy();
}

/** The callback result that makes llhttp, Node's HTTP parser, abort. */
const LLHTTP_ERROR = -1;
