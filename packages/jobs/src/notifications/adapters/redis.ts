import type { Broker, BrokerAddress } from '../brokers/broker';

/** Appends to a Redis stream, with the fields `id`, `key` and `body`. */
export async function connectRedis({ url, topic }: BrokerAddress): Promise<Broker> {
  const { createClient } = await import('@redis/client');
  const client = createClient({ url: url.href, socket: { reconnectStrategy: false } });
  client.on('error', () => undefined);
  await client.connect();
  return {
    publish: (message) => client.xAdd(topic, '*', { ...message }),
    close: () => client.destroy(),
  };
}
