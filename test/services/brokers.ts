import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect as connectNats } from '@nats-io/transport-node';
import { createClient } from '@redis/client';
import { connect as connectAmqp } from 'amqplib';

import { fromDebian, fromMaven, installed } from './service';
import type { Service } from './service';

export const TOPIC = 'events';

/** A listener with TLS and a password. `read` keeps a plain one. The files are in PEM. */
export interface Protection {
  readonly port: number;
  readonly certificate: string;
  readonly key: string;
  readonly user: string;
  readonly password: string;
}

export interface RealBroker {
  readonly scheme: string;
  readonly tlsScheme: string;
  start(service: Service, protection?: Protection): Promise<void>;
  /** Creates the topic if it is missing, and returns all its messages. */
  read(url: string): Promise<string[]> | string[];
}

/** Writes a file of settings, and returns its path. */
function configure(service: Service, name: string, lines: readonly string[] = []): string {
  const file = join(service.directory, name);
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
}

const nats: RealBroker = {
  scheme: 'nats',
  tlsScheme: 'nats+tls',
  start(service, tls) {
    const file = configure(service, 'nats.conf', [
      `listen: 127.0.0.1:${service.port}`,
      ...(tls === undefined
        ? []
        : [
            `tls { cert_file: "${tls.certificate}", key_file: "${tls.key}" }`,
            `authorization { users: [{ user: ${tls.user}, password: "${tls.password}" }, { user: reader }] }`,
            'allow_non_tls: true',
            'no_auth_user: reader',
          ]),
    ]);
    return service.start(
      installed('nats-server', 'go install github.com/nats-io/nats-server/v2@v2.15.3'),
      ['-js', '-sd', '.', '-c', file],
    );
  },
  async read(url) {
    const connection = await connectNats({ servers: url, tls: null });
    const { state } = await (
      await jetstreamManager(connection)
    ).streams.add({ name: TOPIC, subjects: [TOPIC] });
    const stream = await jetstream(connection).streams.get(TOPIC);
    const bodies = [];
    for (let seq = 1; seq <= state.last_seq; seq += 1)
      bodies.push((await stream.getMessage({ seq }))!.string());
    await connection.close();
    return bodies;
  },
};

const redis: RealBroker = {
  scheme: 'redis',
  tlsScheme: 'rediss',
  start: (service, tls) =>
    service.start(fromDebian('/usr/bin/redis-server', 'redis-server'), [
      configure(service, 'redis.conf', [
        'bind 127.0.0.1',
        `port ${service.port}`,
        'appendonly yes',
        'appendfsync always',
        ...(tls === undefined
          ? []
          : [
              `tls-port ${tls.port}`,
              `tls-cert-file ${tls.certificate}`,
              `tls-key-file ${tls.key}`,
              'tls-auth-clients no',
              `user ${tls.user} on >${tls.password} ~* +@all`,
            ]),
      ]),
    ]),
  async read(url) {
    const client = await createClient({ url }).connect();
    const entries = await client.xRange(TOPIC, '-', '+');
    client.destroy();
    return entries!.map(({ message }) => message['body']!);
  },
};

const rabbit: RealBroker = {
  scheme: 'amqp',
  tlsScheme: 'amqps',
  start: (service, tls) =>
    service.start(fromDebian('/usr/lib/rabbitmq/bin/rabbitmq-server', 'rabbitmq-server'), [], {
      RABBITMQ_CONFIG_FILE: configure(
        service,
        'rabbitmq.conf',
        tls && [
          `listeners.ssl.default = 127.0.0.1:${tls.port}`,
          `ssl_options.certfile = ${tls.certificate}`,
          `ssl_options.keyfile = ${tls.key}`,
          `default_user = ${tls.user}`,
          `default_pass = ${tls.password}`,
        ],
      ),
      RABBITMQ_NODENAME: `test${service.port}@localhost`,
      RABBITMQ_NODE_IP_ADDRESS: '127.0.0.1',
      RABBITMQ_NODE_PORT: `${service.port}`,
      RABBITMQ_DIST_PORT: `${service.port + 1}`,
      RABBITMQ_MNESIA_BASE: join(service.directory, 'data'),
      RABBITMQ_LOG_BASE: service.directory,
      RABBITMQ_ENABLED_PLUGINS_FILE: join(service.directory, 'plugins'),
    }),
  async read(url) {
    const connection = await connectAmqp(url, { noDelay: true });
    const channel = await connection.createChannel();
    await channel.assertQueue(TOPIC, { durable: true });
    const bodies = [];
    for (
      let message = await channel.get(TOPIC);
      message !== false;
      message = await channel.get(TOPIC)
    )
      bodies.push(message.content.toString());
    await connection.close();
    return bodies;
  },
};

function kafkaClasses(): string[] {
  const artifacts = ['kafka_2.13', 'kafka-tools'].map((name) => `org.apache.kafka:${name}:3.9.1`);
  return ['-Xmx512m', '-cp', fromMaven('kafka', ...artifacts)];
}

const java = (...args: string[]): string =>
  execFileSync('java', [...kafkaClasses(), ...args], {
    encoding: 'utf8',
    stdio: 'pipe',
    maxBuffer: 2 ** 28,
  });

export const SCRAM = ['SCRAM-SHA-256', 'SCRAM-SHA-512'];

function kafkaProtection(service: Service, tls: Protection): string[] {
  const pem = [tls.key, tls.certificate].map((path) => readFileSync(path, 'utf8'));
  const login = (mechanism: string, module: string): string =>
    `listener.name.sasl_ssl.${mechanism.toLowerCase()}.sasl.jaas.config=org.apache.kafka.common.security.${module};`;
  return [
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${configure(service, 'keystore.pem', pem)}`,
    `sasl.enabled.mechanisms=PLAIN,${SCRAM.join()}`,
    login('PLAIN', `plain.PlainLoginModule required user_${tls.user}="${tls.password}"`),
    ...SCRAM.map((mechanism) => login(mechanism, 'scram.ScramLoginModule required')),
  ];
}

const kafka: RealBroker = {
  scheme: 'kafka',
  tlsScheme: 'kafka+tls',
  start(service, tls) {
    const { port, directory } = service;
    const listeners = `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`;
    const file = configure(service, 'server.properties', [
      'process.roles=broker,controller',
      'node.id=1',
      `controller.quorum.voters=1@127.0.0.1:${port + 1}`,
      `listeners=${listeners}${tls === undefined ? '' : `,SASL_SSL://127.0.0.1:${tls.port}`}`,
      'controller.listener.names=CONTROLLER',
      `log.dirs=${directory}/data`,
      'offsets.topic.replication.factor=1',
      'offsets.topic.num.partitions=1',
      'group.initial.rebalance.delay.ms=0',
      ...(tls === undefined ? [] : kafkaProtection(service, tls)),
    ]);
    const users = SCRAM.flatMap((name) =>
      tls === undefined
        ? []
        : ['--add-scram', `${name}=[name=${tls.user},password=${tls.password}]`],
    );
    const format = ['format', '--ignore-formatted', '-t', 'YXppbXV0aC10ZXN0LTAwMQ', '-c', file];
    java('kafka.tools.StorageTool', ...format, ...users);
    return service.start('java', [...kafkaClasses(), 'kafka.Kafka', file]);
  },
  read(url) {
    const topic = ['--bootstrap-server', new URL(url).host, '--topic', TOPIC];
    java(
      'org.apache.kafka.tools.TopicCommand',
      ...topic,
      '--create',
      '--if-not-exists',
      '--partitions',
      '3',
    );
    return java(
      'org.apache.kafka.tools.consumer.ConsoleConsumer',
      ...topic,
      '--from-beginning',
      '--timeout-ms',
      '5000',
    )
      .split('\n')
      .filter((line) => line.startsWith('{'));
  },
};

export const BROKERS = [nats, redis, rabbit, kafka];
