import { createHash } from 'node:crypto';
import { Agent, request } from 'node:http';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { S3RequestSigner } from '@azimuth/s3-protocol';

import { repeat } from './attack';
import type { Attack, Scene } from './attack';
import { documentCall, sendAll } from './tenant';

/** The policy of this bucket has patterns that are slow to match. */
const POLICY_BUCKET = 'hostile-policy';
/** Source addresses of floods, all on Linux's loopback. The regular client uses 127.0.0.1. */
export const ADDRESSES = ['127.0.0.2', '127.0.0.3', '127.0.0.4', '127.0.0.5'];
const REOPEN_MS = 200;
const TRICKLE_MS = 1_000;
const TRICKLE_BYTES = 2_048;
const DOCUMENT_BYTES = 2 * 1024 * 1024;
const SLOW_KEYS = 20;
const KEY_CHARACTERS = 1_000;

/** Floods that try to make a gateway unavailable to other clients. */
export const FLOODS: readonly Attack[] = [
  {
    name: 'refused-uploads',
    start(target, onSent) {
      const sockets = keepOpen(target, { count: 1_060, addresses: ADDRESSES, onSent }, (socket) => {
        const head = `PUT /${target.regular.name}/k HTTP/1.1\r\nhost: localhost\r\n`;
        socket.write(`${head}content-length: ${String(2 ** 30)}\r\n\r\n`);
      });
      const piece = Buffer.alloc(TRICKLE_BYTES);
      setInterval(() => sockets.forEach((socket) => socket.write(piece)), TRICKLE_MS);
    },
  },
  {
    name: 'half-sent-forms',
    start(target, onSent) {
      keepOpen(target, { count: 300, addresses: ADDRESSES, onSent }, (socket) => {
        const head = `POST /${target.regular.name} HTTP/1.1\r\nhost: localhost\r\n`;
        const type = 'content-type: multipart/form-data; boundary=b\r\n';
        const field = '--b\r\nContent-Disposition: form-data; name="key"\r\n\r\n';
        socket.write(`${head}${type}content-length: 200000\r\n\r\n${field}`);
      });
    },
  },
  {
    name: 'anonymous-documents',
    start({ port, regular }, onSent) {
      const object = '<Object><Key>a</Key></Object>';
      const objects = object.repeat(Math.floor((DOCUMENT_BYTES - 100) / object.length));
      const body = Buffer.from(`<Delete>${objects}</Delete>`);
      const post = { port, path: `/${regular.name}?delete`, body, headers: () => ({}) };
      for (let count = 0; count < 8; count += 1) postAgain(post, onSent);
    },
  },
  {
    name: 'wildcard-policies',
    prepare: ({ hostile }) =>
      sendAll(hostile, [
        { method: 'PUT', path: `/${POLICY_BUCKET}` },
        documentCall('PUT', `/${POLICY_BUCKET}`, 'policy', slowPolicy(POLICY_BUCKET)),
      ]),
    start({ port, hostile }, onSent) {
      const signer = new S3RequestSigner(hostile);
      const signed = { method: 'POST', path: `/${POLICY_BUCKET}`, query: 'delete=' };
      const keys = Array.from({ length: SLOW_KEYS }, (_, index) =>
        String(index).padStart(KEY_CHARACTERS, 'a'),
      );
      const objects = keys.map((key) => `<Object><Key>${key}</Key></Object>`).join('');
      const body = Buffer.from(`<Delete>${objects}</Delete>`);
      const headers = (): Record<string, string> =>
        signer.headers(signed, `127.0.0.1:${String(port)}`, Date.now());
      const post = { port, path: `/${POLICY_BUCKET}?delete=`, body, headers };
      for (let count = 0; count < 4; count += 1) postAgain(post, onSent);
    },
  },
  {
    name: 'one-address',
    start(target, onSent) {
      keepOpen(target, { count: 5_000, addresses: ADDRESSES.slice(0, 1), onSent }, (socket) => {
        socket.write('GET / HTTP/1.1\r\nhost: ');
      });
    },
  },
  {
    name: 'pipelined-requests',
    start({ port }, onSent) {
      const requests = Buffer.from('GET / HTTP/1.1\r\nhost:x\r\n\r\n'.repeat(2_400));
      return repeat(8, onSent, (round) => {
        const localAddress = ADDRESSES[round % ADDRESSES.length];
        const socket = connect({ port, host: '127.0.0.1', localAddress });
        socket
          .on('error', () => undefined)
          .resume()
          .end(requests);
        return new Promise((resolve) => socket.once('close', resolve));
      });
    },
  },
];

/**
 * A policy that denies keys that do not exist. A naive matcher would try every split of a key for
 * its patterns.
 */
function slowPolicy(bucket: string): string {
  const patterns = Array.from(
    { length: 90 },
    (_, index) => `arn:aws:s3:::${bucket}/${'*a'.repeat(40)}*b${String(index)}`,
  );
  const statement = { Effect: 'Deny', Principal: '*', Action: 's3:*', Resource: patterns };
  return JSON.stringify({ Version: '2012-10-17', Statement: [statement] });
}

interface Crowd {
  readonly count: number;
  readonly addresses: readonly string[];
  readonly onSent: () => void;
}

/** Keeps `count` connections open. Replaces each connection that the server closes. */
export function keepOpen(
  { port }: Scene,
  { count, addresses, onSent }: Crowd,
  begin: (socket: Socket) => void,
): ReadonlySet<Socket> {
  const open = new Set<Socket>();
  const openOne = (index: number): void => {
    const localAddress = addresses[index % addresses.length];
    const socket = connect({ port, host: '127.0.0.1', ...(localAddress && { localAddress }) });
    socket.on('connect', () => {
      open.add(socket);
      onSent();
      begin(socket);
    });
    socket.on('error', () => undefined);
    socket.on('data', () => undefined);
    socket.on('close', () => {
      open.delete(socket);
      setTimeout(() => openOne(index), REOPEN_MS);
    });
  };
  for (let index = 0; index < count; index += 1) openOne(index);
  return open;
}

interface Post {
  readonly port: number;
  readonly path: string;
  readonly body: Buffer;
  readonly headers: () => Readonly<Record<string, string>>;
}

const agent = new Agent({ keepAlive: true });

/** Sends the same request again and again, without a pause. */
function postAgain(post: Post, onSent: () => void): void {
  const { port, path, body, headers } = post;
  const md5 = createHash('md5').update(body).digest('base64');
  const outgoing = request({
    method: 'POST',
    host: '127.0.0.1',
    port,
    path,
    agent,
    localAddress: ADDRESSES[0],
    headers: { ...headers(), 'content-md5': md5, 'content-length': String(body.length) },
  });
  let isOver = false;
  const again = (): void => {
    if (isOver) return;
    isOver = true;
    onSent();
    setImmediate(() => postAgain(post, onSent));
  };
  outgoing.on('response', (response) => response.resume().on('close', again));
  outgoing.on('error', () => undefined);
  outgoing.on('close', again);
  outgoing.end(body);
}
