import { isIPv4, isIPv6 } from 'node:net';

import {
  ALL_ADDRESSES,
  bootstrapOnly,
  hostSchema,
  invalidArgument,
  listOf,
  NODE_CONFIG_SHAPE,
  parseAddress,
  parseConfig,
  redacted,
  secretSchema,
} from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';
import * as z from 'zod';

import { ROLES } from './roles';
import { defaultWorkerCount, WORKERS_MAX } from './workers/worker-count';

export const DEFAULT_PORT = 9000;
/** A server's ports, as offsets from its S3 port. */
export const PORT_OFFSETS = {
  s3: 0,
  metadata: 1,
  storage: 2,
  shards: 3,
  admin: 4,
  console: 5,
} as const;

const LINK_LOCAL = /^(169\.254\.|fe80:)/;

const firstPort = z.coerce
  .number()
  .int()
  .min(1)
  .max(65_535 - PORT_OFFSETS.console);
const address = z
  .string()
  .transform((text): unknown => parseAddress(text, DEFAULT_PORT))
  .pipe(z.object({ host: z.string(), port: firstPort }, 'HOST or HOST:PORT or [IPV6]:PORT'));
const profile = z
  .string()
  .regex(/^\d+\+\d+$/, 'data shards + parity shards, as in 4+2')
  .transform((text) => ({ k: Number(text.split('+')[0]), m: Number(text.split('+')[1]) }))
  .refine(({ k, m }) => k >= 1 && m >= 1 && k + m <= 32, 'from 1+1 up to 32 shards');

/** The top level of the settings. Each role adds a section; see `settings/settings-schema.ts`. */
export const serverConfigSchema = z.object({
  /** The data directory. Required. */
  data: z.string({ error: 'name the data directory with --data' }).min(1),
  /** The availability zone of this machine, fixed at the first startup. Default: `a`. */
  zone: NODE_CONFIG_SHAPE.zone.optional(),
  /** The name of this server, fixed at the first startup. Default: from zone and address. */
  name: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{0,55}$/)
    .optional(),
  /** The zone that the platform reports for this machine; empty when it reports none. */
  topologyZone: z.string().default(''),
  /** Servers to join, each with its S3 port. Once joined, used only to find servers that moved. */
  join: listOf(address).default([]),
  /**
   * Secrets that admit a server. This server's certificates derive from the first; peers may use
   * any. Default: the file `cluster-secret` in `data`.
   */
  clusterSecret: redacted(
    listOf(secretSchema.pipe(z.string().min(32, 'at least 32 random characters'))).default([]),
  ),
  rootKey: NODE_CONFIG_SHAPE.rootKey,
  /** The root access key. Default: derived from the cluster secret. */
  accessKey: z.string().optional(),
  /** The root secret key. Default: derived from the cluster secret. */
  secretKey: redacted(z.string().optional()),
  /** The address or DNS name under which other servers reach this one. Default: detected. */
  host: hostSchema.optional(),
  /** The address to listen on. Default: `host` if that is set, or else all addresses. */
  listenHost: NODE_CONFIG_SHAPE.listenHost,
  /** The S3 port. The server also uses the next five. */
  port: firstPort.default(DEFAULT_PORT),
  /** One directory for each disk. Default: `disk` in `data`. */
  disks: listOf(z.string().min(1)).default([]),
  /** The roles that this server runs. */
  roles: listOf(z.enum(ROLES)).default([...ROLES]),
  addressMap: NODE_CONFIG_SHAPE.addressMap,
  /** Number of worker processes; 1 means a single process. Default: by cores and memory. */
  workers: z.coerce.number().int().min(1).max(WORKERS_MAX).optional(),
  logLevel: NODE_CONFIG_SHAPE.logLevel,
  /** The region of the cluster. */
  region: bootstrapOnly(
    z
      .string()
      .regex(/^[a-z0-9-]{1,32}$/)
      .default('us-east-1'),
  ),
  /** The erasure code, as `K+M`. Default: 2+1, or 4+2 with several disks. */
  profile: bootstrapOnly(profile.optional()),
  /** The initial number of index groups. */
  indexGroups: bootstrapOnly(z.coerce.number().int().min(1).max(64).default(1)),
});

export type ServerConfig = Readonly<z.infer<typeof serverConfigSchema>> & {
  readonly host: string;
  readonly listenHost: string;
  readonly workers: number;
};

/** Parses the top-level settings. @throws StoreError INVALID_ARGUMENT naming each invalid one */
export function parseServerConfig(sources: ConfigSources, host: Host): ServerConfig {
  const config = parseConfig(serverConfigSchema, sources, host.files);
  const { zone, topologyZone } = config;
  if (zone !== undefined && topologyZone !== '' && zone !== topologyZone) {
    throw invalidArgument(
      `this server belongs to zone ${zone}, but runs on a machine in zone ${topologyZone}`,
    );
  }
  return {
    ...config,
    host: config.host ?? chooseHost(config, host.network.interfaces()),
    listenHost: config.listenHost ?? config.host ?? ALL_ADDRESSES,
    workers: config.workers ?? defaultWorkerCount(host.process.usableMachine()),
  };
}

/**
 * Chooses the address that a server without `host` advertises: its first IPv4 address, or its first
 * routable IPv6 address when it joins over IPv6 or has no routable IPv4 address.
 */
export function chooseHost(
  {
    listenHost = ALL_ADDRESSES,
    join,
  }: Pick<z.infer<typeof serverConfigSchema>, 'listenHost' | 'join'>,
  interfaces: readonly { readonly address: string; readonly internal: boolean }[],
): string {
  const isDualStack = listenHost === ALL_ADDRESSES;
  if (!isDualStack && isIPv6(listenHost)) return listenHost;
  const external = interfaces.filter(({ internal }) => !internal).map((each) => each.address);
  const routable = external.filter((each) => !LINK_LOCAL.test(each));
  const prefersIpv6 = !routable.some(isIPv4) || join.some(({ host }) => isIPv6(host));
  const ipv6 = isDualStack && prefersIpv6 ? routable.find(isIPv6) : undefined;
  return ipv6 ?? external.find(isIPv4) ?? '127.0.0.1';
}
