import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import { decryptText, getOrAdd, withTimeout } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';

import { BROKER_TIMEOUT_MS } from './brokers/broker';
import type { Broker, Message } from './brokers/broker';
import { connectBroker } from './brokers/connect';

/** A destination of event notifications. Only operators create them, which prevents SSRF. */
export interface TargetRecord {
  /** The target's URL, encrypted with the root key because it may contain credentials. */
  readonly sealedUrl: string;
  /** The URL's protocol and host, which are safe to display. */
  readonly shownUrl: string;
  readonly topic: string;
  readonly format: 's3' | 'eventbridge';
  /** Ids of the accounts whose buckets may use the target, or `*`. */
  readonly accounts: readonly string[];
  /** The dead-letter bucket for events undelivered after `afterMs`. If absent, they stay queued. */
  readonly deadLetters?:
    { readonly name: string; readonly bucketId: string; readonly afterMs: number } | undefined;
}

export function targetPurpose(name: string): string {
  return `notification-target:${name}`;
}

interface TargetsOptions extends DocumentAccess, NetworkContext {
  readonly rootKey?: Buffer | null | undefined;
  readonly connect?: typeof connectBroker;
}

export class TargetRegistry {
  readonly records: Documents<TargetRecord>;

  constructor(access: DocumentAccess) {
    this.records = new Documents(access, 'notification-target');
  }

  /** Returns a target by name; null if it does not exist or the account may not use it. */
  find(name: string, accountId: string): TargetRecord | null {
    const target = this.records.all().get(name);
    return target?.accounts.some((each) => each === '*' || each === accountId) === true
      ? target
      : null;
  }
}

/** The cluster's event notification targets, and this process's connections to them. */
export class Targets extends TargetRegistry {
  readonly #options: TargetsOptions;
  readonly #connections = new Map<
    string,
    { readonly sealedUrl: string; readonly broker: Promise<Broker> }
  >();

  constructor(options: TargetsOptions) {
    super(options);
    this.#options = options;
  }

  /** Publishes a message without retries. @throws MessageRefused, or a client library's error */
  async publish(name: string, target: TargetRecord, message: Message): Promise<void> {
    const { sealedUrl } = target;
    if (this.#connections.get(name)?.sealedUrl !== sealedUrl) this.#disconnect(name);
    const connection = getOrAdd(this.#connections, name, () => ({
      sealedUrl,
      broker: this.#connect(name, target),
    }));
    try {
      const { clock } = this.#options;
      const broker = await withTimeout(connection.broker, BROKER_TIMEOUT_MS, clock);
      await withTimeout(broker.publish(message), BROKER_TIMEOUT_MS, clock);
    } catch (error) {
      if (this.#connections.get(name) === connection) this.#disconnect(name);
      throw error;
    }
  }

  close(): void {
    for (const name of this.#connections.keys()) this.#disconnect(name);
  }

  async #connect(name: string, { sealedUrl, topic }: TargetRecord): Promise<Broker> {
    const { rootKey, connect = connectBroker } = this.#options;
    if (rootKey == null) throw new Error('the setting rootKey is missing');
    return connect(
      {
        url: new URL(decryptText(rootKey, targetPurpose(name), sealedUrl)),
        topic,
      },
      this.#options,
    );
  }

  #disconnect(name: string): void {
    this.#connections
      .get(name)
      ?.broker.then((broker) => broker.close())
      .catch(() => undefined);
    this.#connections.delete(name);
  }
}
