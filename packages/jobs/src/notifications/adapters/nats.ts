import { BROKER_TIMEOUT_MS, credentialsOf, ipAddressOf } from '../brokers/broker';
import type { Broker, BrokerAddress } from '../brokers/broker';

/** Connects to NATS JetStream. The server must already have a stream for the subject `topic`. */
export async function connectNats({ url, topic }: BrokerAddress): Promise<Broker> {
  const [{ connect }, { jetstream }] = await Promise.all([
    import('@nats-io/transport-node'),
    import('@nats-io/jetstream'),
  ]);
  const { username, password } = credentialsOf(url);
  // Set `host`, as the NATS client does not pass an IP address on to Node's certificate check.
  const tls: object = { host: ipAddressOf(url) };
  const connection = await connect({
    servers: [url.host, ...url.searchParams.getAll('broker')],
    reconnect: false,
    timeout: BROKER_TIMEOUT_MS,
    ...(url.protocol === 'nats+tls:' && { tls }),
    ...(password !== '' &&
      (username === '' ? { token: password } : { user: username, pass: password })),
  });
  const stream = jetstream(connection);
  return {
    publish: ({ id, body }) => stream.publish(topic, body, { msgID: id }),
    close: () => connection.close(),
  };
}
