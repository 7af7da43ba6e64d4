import { connectAmqp } from './amqp';
import type { Broker, BrokerAddress } from './broker';
import { connectKafka } from './kafka';
import { connectNats } from './nats';
import { connectRedis } from './redis';
import { connectWebhook } from './webhook';

/** Each client library is loaded at its first use. */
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

export function connectBroker(address: BrokerAddress): Promise<Broker> {
  const { protocol } = address.url;
  return (
    CONNECTORS.get(protocol)?.(address) ?? Promise.reject(new Error(`unknown protocol ${protocol}`))
  );
}
