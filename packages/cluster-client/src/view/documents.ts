import { hasCode, StoreError } from '@azimuth/common';
import type { DocumentKind } from '@azimuth/records';

import type { MetadataClient } from '../metadata/metadata-client';
import type { ClusterView } from './cluster-view';

const ATTEMPTS_MAX = 20;
/** Size limit of a JSON record that a tenant writes. Internal updates may grow it to 256 KiB. */
const ACCOUNT_DOCUMENT_BYTES_MAX = 192 * 1024;

export interface DocumentAccess {
  readonly metadata: Pick<MetadataClient, 'root' | 'queryRoot'>;
  readonly view: Pick<ClusterView, 'map' | 'documents'>;
}

/** Uncached access to the JSON records of one type that the root Raft group stores. */
export class RootDocuments<Value> {
  readonly #metadata: DocumentAccess['metadata'];
  readonly #prefix: string;

  constructor(metadata: DocumentAccess['metadata'], kind: DocumentKind<Value>) {
    this.#metadata = metadata;
    this.#prefix = `${kind}/`;
  }

  /** Returns a record's key in the metadata store: `KIND/NAME`. */
  fullName(name: string): string {
    return this.#prefix + name;
  }

  /** Fetches a document with a linearizable read; null when it does not exist. */
  async read(name: string): Promise<Value | null> {
    return JSON.parse((await this.#text(name)) ?? 'null') as Value | null;
  }

  /**
   * Updates the JSON value stored as `name` by compare-and-swap, calling `change` again after a
   * conflict. If `change` returns null, the value is deleted.
   *
   * @param payerOf returns the account whose quota is charged. Pass it for any update that tenants
   *   can repeat at will: an uncharged update uses up space reserved for the system.
   * @throws the errors of `change` and of the command `SetDocument`
   */
  async update<Next extends Value | null>(
    name: string,
    change: (value: Value | null) => Next,
    payerOf?: (next: Value, before: Value | null) => string | undefined,
  ): Promise<Next> {
    for (let attempt = 1; ; attempt += 1) {
      const expected = await this.#text(name);
      const before = JSON.parse(expected ?? 'null') as Value | null;
      const next = change(before);
      const document = next === null ? null : JSON.stringify(next);
      if (document === expected) return next;
      const account = next === null ? undefined : payerOf?.(next, before);
      if (account !== undefined) checkSize(document ?? '', expected ?? '');
      try {
        await this.#metadata.root('SetDocument', {
          name: this.#prefix + name,
          document,
          expected,
          account,
        });
        return next;
      } catch (error) {
        if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
        if (attempt === ATTEMPTS_MAX) throw new StoreError('OVERLOADED', error.detail, error);
      }
    }
  }

  #text(name: string): Promise<string | null> {
    return this.#metadata.queryRoot('GetDocument', { name: this.#prefix + name });
  }
}

/** A collection of named JSON values in the root Raft group, read through a local cache. */
export class Documents<Value> extends RootDocuments<Value> {
  readonly #view: DocumentAccess['view'];
  /** The JSON texts from which `#values` was parsed, to detect when that cache is stale. */
  #texts: ReadonlyMap<string, string> = new Map();
  #values: ReadonlyMap<string, Value> = new Map();

  constructor({ metadata, view }: DocumentAccess, kind: DocumentKind<Value>) {
    super(metadata, kind);
    this.#view = view;
  }

  /** Returns this collection's parsed JSON documents from the local cache, sorted by name. */
  all(): ReadonlyMap<string, Value> {
    const texts = this.#view.documents();
    if (texts === this.#texts) return this.#values;
    const prefix = this.fullName('');
    const own = [...texts]
      .filter(([name]) => name.startsWith(prefix))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    // Parse only the JSON texts that changed: parsing them all each time would stall requests.
    this.#values = new Map(
      own.map(([fullName, text]) => {
        const name = fullName.slice(prefix.length);
        const known = this.#texts.get(fullName) === text ? this.#values.get(name) : undefined;
        return [name, known ?? (JSON.parse(text) as Value)];
      }),
    );
    this.#texts = texts;
    return this.#values;
  }

  /** Returns the JSON value stored as `name`, from the cache or else from the metadata leader. */
  async find(name: string): Promise<Value | null> {
    return this.all().get(name) ?? this.read(name);
  }
}

function checkSize(document: string, before: string): void {
  if (Buffer.byteLength(document) > Math.max(ACCOUNT_DOCUMENT_BYTES_MAX, Buffer.byteLength(before)))
    throw new StoreError('INVALID_ARGUMENT', { limit: 'size of one key' });
}
