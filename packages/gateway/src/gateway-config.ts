import { KEY_SERVER_SHAPE } from '@azimuth/cluster-client';
import {
  jsonOf,
  listOf,
  NODE_CONFIG_SHAPE,
  parseConfig,
  portSchema,
  redacted,
  unsafe,
} from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { CONSOLE_SHAPE } from '@azimuth/console';
import { parseIpRange, tokenIssuersSchema } from '@azimuth/iam';
import type { Host } from '@azimuth/runtime';
import { isBucketName } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { defaultBodyMemoryBytes, defaultConnectionsMax } from './machine-limits';

const regionSchema = z.string().regex(/^[a-z0-9-]{1,32}$/);
const domainsSchema = listOf(z.string().regex(/^[a-z0-9][a-z0-9.-]*$/));
const addressRangesSchema = listOf(
  z.string().refine((text) => parseIpRange(text) !== null, 'an address or a CIDR range'),
);
const bucketNameSchema = z
  .string()
  .refine(isBucketName, 'not a valid bucket name (3 to 63 of a-z, 0-9, dots and hyphens)');

/** The `gateway` section of the settings. */
export const gatewayConfigSchema = z.object({
  ...NODE_CONFIG_SHAPE,
  ...KEY_SERVER_SHAPE,
  ...CONSOLE_SHAPE,
  /** Directory with the admin API's TLS identity, for a node without a server data directory. */
  adminTlsDirectory: z.string().min(1).optional(),
  /** URL of a development cluster's launcher, to which requests to kill a zone are forwarded. */
  gameDayUrl: unsafe(redacted(z.url().optional())),
  /** If false, objects are stored in plaintext unless the request or bucket requires encryption. */
  encryptByDefault: z.boolean().default(true),
  /** How long access logs and audit events are buffered. A crash loses the buffer. */
  logIntervalMs: z.coerce.number().int().min(0).max(600_000).default(30_000),
  /** Port for S3 requests. Default: the server's `port`; a free port on a static node. */
  httpPort: portSchema.default(0),
  /** The region that requests are signed for. */
  region: regionSchema.default('us-east-1'),
  /**
   * Regions behind the same failover endpoint. Requests that are signed for them are accepted, so
   * that clients keep their settings after a failover.
   */
  otherRegions: listOf(regionSchema).default([]),
  /** The root access key. */
  accessKey: z.string(),
  /** The root secret key. */
  secretKey: redacted(z.string()),
  /** Port for S3 over TLS, with `httpsCertificate`. 0 picks a free port. Default: off. */
  httpsPort: portSchema.optional(),
  /** PEM file with the certificate chain. It is reloaded when it changes. */
  httpsCertificate: z.string().min(1).optional(),
  /** PEM file with the private key of `httpsCertificate`. */
  httpsKey: z.string().min(1).optional(),
  /** Port for buckets as websites, for anonymous readers. 0 picks a free port. Default: off. */
  websitePort: portSchema.optional(),
  /** Accepts Signature Version 2 in the Authorization header, for clients that lack Version 4. */
  allowSignatureV2: z.boolean().default(false),
  /** Refuses Signature Version 2 in URLs and POST forms, where SDKs still use it. */
  refusePresignedV2: z.boolean().default(false),
  /** Accepts Object Lock uploads without Content-MD5 or a checksum, as MinIO does (O-14). */
  allowLockWithoutDigest: z.boolean().default(false),
  /**
   * Accepts requests that MinIO accepts and AWS rejects, without granting more access. Implies
   * `allowSignatureV2` and `allowLockWithoutDigest`. See docs/from-minio.md.
   */
  minioCompatibility: z.boolean().default(false),
  /** Buckets to create for the root account at startup, unless they exist. */
  buckets: listOf(bucketNameSchema).default([]),
  /** File that declares accounts and users. See docs/operations/identities.md. */
  identitiesFile: z.string().min(1).optional(),
  /** Identity providers for AssumeRoleWithWebIdentity. */
  oidc: jsonOf(tokenIssuersSchema).default([]),
  /** PEM file of CAs to trust for identity providers, in addition to those of Node.js. */
  oidcAuthorities: z.string().min(1).optional(),
  /** Allows identity providers at `http:` URLs on loopback addresses, for tests. */
  oidcLoopbackHttp: unsafe(z.boolean().default(false)),
  /** Domains whose subdomains are buckets. `localhost` is always one of them. */
  domains: domainsSchema.default([]),
  /** Proxies whose `X-Forwarded-For` and `X-Forwarded-Proto` headers are trusted. */
  trustedProxies: addressRangesSchema.default([]),
  /** Memory for request bodies. Transfers beyond it wait. Default: derived from total memory. */
  bodyMemoryBytes: z.coerce
    .number()
    .int()
    .min(16 * 1024 * 1024)
    .max(2 * 1024 * 1024 * 1024)
    .optional(),
  /** Limit on running and queued requests. Further ones get `SlowDown`. */
  requestsInFlightMax: z.coerce.number().int().min(1).default(2560),
  /** Limit on client connections across all ports. Default: derived from the descriptor limit. */
  connectionsMax: z.coerce.number().int().min(1).optional(),
  /**
   * Limit on connections per IPv4 address or IPv6 /64, except `trustedProxies`. 0 turns it off.
   * Default: three quarters of `connectionsMax`.
   */
  connectionsPerAddressMax: z.coerce.number().int().min(0).optional(),
  /** Time that a client has to send the headers of a request. */
  headersTimeoutMs: z.coerce.number().int().min(100).default(20_000),
  /** How long an idle connection stays open. */
  keepAliveTimeoutMs: z.coerce.number().int().min(0).default(75_000),
  /** Adds Raft log positions to responses, for consistency checkers. */
  tellsLogPositions: unsafe(z.boolean().default(false)),
  /**
   * How long a gateway still serves after SIGTERM, so that load balancers can take it out. It is
   * not ready in this time, and asks clients to close their connections.
   */
  lameDuckMs: z.coerce.number().int().min(0).max(20_000).default(0),
  /** How long shutdown waits for requests in flight. */
  drainMs: z.coerce.number().int().min(0).default(5_000),
});

export type GatewayConfig = Readonly<ReturnType<typeof parseGatewayConfig>>;

/**
 * Parses the settings of a gateway, with the defaults that depend on the size of the machine.
 *
 * @throws StoreError INVALID_ARGUMENT with the name of each wrong setting
 */
export function parseGatewayConfig(sources: ConfigSources, { files, process }: Host) {
  const config = parseConfig(gatewayConfigSchema, sources, files);
  const {
    bodyMemoryBytes = defaultBodyMemoryBytes(process.usableMachine().memoryBytes),
    connectionsMax = defaultConnectionsMax(process.descriptorLimit()),
  } = config;
  return { ...config, bodyMemoryBytes, connectionsMax };
}
