import { parseAddress } from '@azimuth/common';
import * as z from 'zod';

import { credentialsOf, ipAddressOf } from '../brokers/broker';
import type { Broker, BrokerAddress } from '../brokers/broker';

const DEFAULT_PORT = 9092;
const mechanismSchema = z.enum(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']);

/** Connects a Kafka producer. The key selects the partition; all in-sync replicas acknowledge. */
export async function connectKafka({ url, topic }: BrokerAddress): Promise<Broker> {
  const { Producer, ProduceAcks, stringSerializers } = await import('@platformatic/kafka');
  const mechanism = mechanismSchema.parse(url.searchParams.get('mechanism') ?? 'PLAIN');
  const producer = new Producer({
    clientId: 'azimuth',
    // The library splits a string at its first colon, which breaks an IPv6 address.
    bootstrapBrokers: [url.host, ...url.searchParams.getAll('broker')].flatMap(
      (text) => parseAddress(text, DEFAULT_PORT) ?? [],
    ),
    serializers: stringSerializers,
    retries: 0,
    ...(url.protocol === 'kafka+tls:' && {
      tls: {},
      tlsServerName: ipAddressOf(url) === undefined,
    }),
    ...(url.username !== '' && { sasl: { mechanism, ...credentialsOf(url) } }),
  });
  producer.on('error', () => undefined);
  return {
    publish: ({ id, key, body }) =>
      producer.send({
        acks: ProduceAcks.ALL,
        messages: [{ topic, key, value: body, headers: { id } }],
      }),
    close: () => producer.close(),
  };
}
