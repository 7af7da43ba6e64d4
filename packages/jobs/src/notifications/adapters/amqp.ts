import { BROKER_TIMEOUT_MS } from '../brokers/broker';
import type { Broker, BrokerAddress } from '../brokers/broker';

/** AMQP 0-9-1 with persistent messages and publisher confirms. */
export async function connectAmqp({ url, topic }: BrokerAddress): Promise<Broker> {
  const { connect } = await import('amqplib');
  const connection = await connect(url.href, { timeout: BROKER_TIMEOUT_MS, noDelay: true });
  connection.on('error', () => undefined);
  const channel = await connection.createConfirmChannel();
  channel.on('error', () => undefined);
  // AMQP confirms even unroutable messages, but first sends `return`. Treat that as a failure.
  let unrouted: Error | null = null;
  channel.on('return', () => {
    unrouted = new Error(`no queue takes the routing key ${topic}`);
  });
  const exchange = url.searchParams.get('exchange') ?? '';
  return {
    publish: ({ id, body }) =>
      new Promise<void>((resolve, reject) => {
        const options = {
          messageId: id,
          contentType: 'application/json',
          persistent: true,
          mandatory: true,
        };
        channel.publish(exchange, topic, Buffer.from(body), options, (error: Error | null) => {
          const failure = error ?? unrouted;
          if (failure === null) resolve();
          else reject(failure);
        });
      }),
    close: () => connection.close(),
  };
}
