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
 * Takes the orders of the console's game day: `POST URL/REGION/ACTION/ZONE`. The URL has a secret,
 * and only the settings of the gateways have the URL.
 *
 * @param accept returns why it refuses an order, or null when it has begun to carry it out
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
