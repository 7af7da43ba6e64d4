import type { NetworkContext } from '@azimuth/common';

import { connectAmqp } from '../adapters/amqp';
import { connectKafka } from '../adapters/kafka';
import { connectNats } from '../adapters/nats';
import { connectRedis } from '../adapters/redis';
import type { Broker, BrokerAddress } from './broker';
import { connectWebhook } from './webhook';

/** Broker connectors by URL protocol. Each loads its client library on first use. */
const CONNECTORS = new Map([
  ['http:', connectWebhook],
  ['https:', connectWebhook],
  ['kafka:', connectKafka],
  ['kafka+tls:', connectKafka],
  ['nats:', connectNats],
  ['nats+tls:', connectNats],
  ['amqp:', connectAmqp],
  ['amqps:', connectAmqp],
  ['redis:', connectRedis],
  ['rediss:', connectRedis],
]);

export const PROTOCOLS: readonly string[] = [...CONNECTORS.keys()];

export function connectBroker(address: BrokerAddress, context: NetworkContext): Promise<Broker> {
  const { protocol } = address.url;
  return (
    CONNECTORS.get(protocol)?.(address, context) ??
    Promise.reject(new Error(`unknown protocol ${protocol}`))
  );
}
