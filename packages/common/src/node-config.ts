import * as z from 'zod';

import { formatAddress, parseAddress, parseHost } from './address';
import { parseJson, secretSchema } from './config';
import { redacted, unsafe } from './setting-traits';

export const portSchema = z.coerce.number().int().min(0).max(65535);

/** A DNS name or an IP address, in its canonical form. */
export const hostSchema = z
  .string()
  .refine((text) => parseHost(text) !== null, 'a DNS name or an IP address, without port or %zone')
  .overwrite((text) => parseHost(text) ?? text);

/** `HOST:PORT` or `[IPV6]:PORT`, in its canonical form. Other text stays as it is. */
const addressText = z.string().overwrite((text) => {
  const address = parseAddress(text);
  return address === null ? text : formatAddress(address);
});

/** How other processes reach a metadata node. */
export const metadataPeerSchema = z.object({
  /** The id of this node, as in its certificate. */
  nodeId: z.string().min(1),
  /** The availability zone of this node. */
  zone: z.string().min(1),
  host: hostSchema,
  port: portSchema,
});
export type MetadataPeer = z.infer<typeof metadataPeerSchema>;

/** How shard requests are protected; see ARCHITECTURE.md, "Between the nodes". */
export const bulkModeSchema = z.enum(['crc', 'secure', 'insecure-plain']);
export type BulkMode = z.infer<typeof bulkModeSchema>;

/** The settings that every role has; a role's schema extends this shape. */
export const NODE_CONFIG_SHAPE = {
  /** The id of the cluster, as 32 hex digits. */
  clusterId: z.string().regex(/^[0-9a-f]{32}$/),
  nodeId: z.string().regex(/^[a-z0-9][a-z0-9-]{0,62}$/),
  zone: z.string().regex(/^[a-z0-9][a-z0-9-]{0,30}$/),
  /** The address or DNS name under which other nodes reach this node. */
  host: hostSchema.default('127.0.0.1'),
  /** The address to listen on; `::` for all, IPv4 too. Default: `host`. */
  listenHost: hostSchema.optional(),
  /** Port for metrics and health checks. 0: none. */
  adminPort: portSchema.default(0),
  /** Directory with `ca.pem`, `node.pem` and `node-key.pem`. */
  tlsDirectory: z.string().min(1).optional(),
  /** The metadata nodes, each with `nodeId`, `zone`, `host` and `port`. */
  metadataPeers: z.array(metadataPeerSchema).min(1),
  /** The lowest level that is logged: `debug`, `info`, `warn`, `error` or `silent`. */
  logLevel: z.enum(['debug', 'info', 'warn', 'error', 'silent']).default('info'),
  /**
   * Protection of shard traffic: `crc` signs requests with an HMAC and checks bodies by CRC-32,
   * `secure` adds mutual TLS, and `insecure-plain` is unprotected. All roles of all servers need
   * the same value, so it is not allowed in a role's section.
   */
  bulkMode: unsafe(bulkModeSchema.default('crc'), (mode) => mode === 'insecure-plain'),
  /**
   * 32 random bytes in base64 that encrypt the secrets in the metadata. Gateways, curators and
   * replication workers need the same key. During a rotation, list both keys: `NEW,OLD`.
   */
  rootKey: redacted(
    secretSchema
      .pipe(z.string().regex(/^[A-Za-z0-9+/]{43}=(,[A-Za-z0-9+/]{43}=)*$/, '32 bytes in base64'))
      .transform((text) => Buffer.concat(text.split(',').map((key) => Buffer.from(key, 'base64'))))
      .optional(),
  ),
  /** Maps another node's advertised `HOST:PORT` to the address to connect to, as behind NAT. */
  addressMap: z
    .record(
      addressText,
      addressText.refine((text) => parseAddress(text) !== null, 'HOST:PORT'),
    )
    .default({}),
  /** File with the faults that the node injects, for development clusters. */
  faultsFile: unsafe(z.string().min(1).optional()),
};

export type NodeConfig = Readonly<z.infer<z.ZodObject<typeof NODE_CONFIG_SHAPE>>>;

/** The address that a node listens on. */
export function listenHostOf(config: Pick<NodeConfig, 'host' | 'listenHost'>): string {
  return config.listenHost ?? config.host;
}

/** Accepts `a.test,b.test` in the environment, and a list in a file. */
export function listOf<Item extends z.ZodType>(item: Item): z.ZodPreprocess<z.ZodArray<Item>> {
  return z.preprocess(
    (value) => (typeof value === 'string' ? value.split(',').filter((text) => text !== '') : value),
    z.array(item),
  );
}

/** Accepts JSON text in the environment, and the value itself in a file. */
export function jsonOf<Value extends z.ZodType>(schema: Value): z.ZodPreprocess<Value> {
  // Invalid JSON becomes null, which every schema rejects.
  const read = (value: unknown) => (typeof value === 'string' ? (parseJson(value) ?? null) : value);
  return z.preprocess(read, schema);
}

/** A running role. `close` drains, stops and releases everything; it is safe to call twice. */
export interface Service {
  close(): Promise<void>;
  /** Rereads the files named in the settings (SIGHUP). Absent when a role has no such files. */
  reload?(): void;
}
