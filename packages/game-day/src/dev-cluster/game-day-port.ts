import { createServer } from 'node:http';

import { listenOn, portOf } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { LOOPBACK } from './dev-layout';

export interface ZoneOrder {
  readonly region: string;
  readonly action: 'kill' | 'start';
  readonly zone: string;
}

/**
 * Serves the console's game day requests: `POST URL/REGION/ACTION/ZONE`. The URL contains a secret,
 * and appears only in the gateway settings.
 *
 * @param accept returns why it rejects a request, or null when it has scheduled it
 */
export async function openGameDayPort(random: Random, accept: (order: ZoneOrder) => string | null) {
  const secret = random.bytes(16).toString('hex');
  const server = createServer(({ method, url = '' }, response) => {
    const [, given, region = '', action, zone = ''] = url.split('/');
    const isOrder =
      method === 'POST' && given === secret && (action === 'kill' || action === 'start');
    const refusal = isOrder ? accept({ region, action, zone }) : 'there is no such order';
    response.writeHead(refusal === null ? 202 : 400, { connection: 'close' }).end(refusal);
  });
  await listenOn(server, { host: LOOPBACK, port: 0 });
  return {
    url: `http://${LOOPBACK}:${portOf(server)}/${secret}`,
    close: () => void server.close(),
  };
}
