import { isIP } from 'node:net';

import { hasCode } from '@azimuth/common';

export const BROKER_TIMEOUT_MS = 10_000;

export interface Message {
  /** The message id. It is the same in every attempt, so receivers can deduplicate. */
  readonly id: string;
  /** Messages with the same key keep their order. */
  readonly key: string;
  /** The event as JSON text. */
  readonly body: string;
}

export interface BrokerAddress {
  /** The broker URL, including credentials. */
  readonly url: URL;
  /** The topic of Kafka, the subject of NATS, the routing key of AMQP or the stream of Redis. */
  readonly topic: string;
}

/** A connection to a message broker. It never retries or reconnects: replace it after an error. */
export interface Broker {
  /** Resolves when the receiver has confirmed the message. */
  publish(message: Message): Promise<unknown>;
  close(): unknown;
}

/** The receiver works, but will never take this message. */
export class MessageRefused extends Error {}

export function credentialsOf(url: URL): { readonly username: string; readonly password: string } {
  return { username: decodeURIComponent(url.username), password: decodeURIComponent(url.password) };
}

/** Returns the host of `url` if it is an IP address, which TLS must not send as the SNI name. */
export function ipAddressOf(url: URL): string | undefined {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  return isIP(host) === 0 ? undefined : host;
}

/** Describes an error with its causes, where client libraries put the useful part. */
export function describeFailure(error: unknown, causesMax = 4): string {
  if (hasCode(error, 'UNAVAILABLE')) return error.reason;
  if (!(error instanceof Error)) return String(error);
  const cause: unknown = error instanceof AggregateError ? error.errors[0] : error.cause;
  if (!(cause instanceof Error) || causesMax === 0) return error.message;
  return `${error.message}: ${describeFailure(cause, causesMax - 1)}`;
}
