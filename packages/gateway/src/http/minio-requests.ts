import type { RequestHead, S3Response } from '@azimuth/s3-protocol';

/** Path prefix of MinIO's health probes and admin API. See docs/from-minio.md. */
export const MINIO_PATH = '/minio/';

export interface GatewayHealth {
  isReady(): boolean;
  /** True when enough disks are up for a write. It must cost no request to another node. */
  hasDisks(): boolean;
}

const PROBES = new Map<string, (health: GatewayHealth) => boolean>([
  ['health/live', () => true],
  ['health/ready', (health) => health.isReady()],
  ['health/cluster', (health) => health.isReady() && health.hasDisks()],
  ['health/cluster/read', (health) => health.isReady()],
]);

/**
 * Handles MinIO health probes and admin calls, or returns null for an S3 request. A bucket may be
 * named `minio`, so probes must be unsigned and admin calls must have the `mc admin` user agent.
 * That bucket's owner can then neither spoof probes nor receive admin calls.
 */
export function handleMinioRequest(head: RequestHead, health: GatewayHealth): S3Response | null {
  const { method, rawPath, key, query, headers } = head;
  if (key === null || rawPath !== MINIO_PATH + key) return null;
  const probe = PROBES.get(key);
  if (probe === undefined) {
    if (headers.get('user-agent')?.includes('madmin-go/') !== true) return null;
    return notImplemented('This is Azimuth. It has no `mc admin`: see `azimuth --help`.');
  }
  const isSigned = headers.has('authorization') || [...query.keys()].some(isSignature);
  if (isSigned || (method !== 'GET' && method !== 'HEAD')) return null;
  // Reject MinIO's maintenance probe: a 200 would tell a script that it may stop this server.
  if ((query.get('maintenance') ?? 'false') !== 'false')
    return notImplemented('Use `azimuth zone maintenance start ZONE --wait`.');
  return { status: probe(health) ? 200 : 503, headers: { 'content-length': '0' } };
}

function isSignature(parameter: string): boolean {
  return /^(?:x-amz-)?signature$/i.test(parameter);
}

/** Builds a 501 response in JSON, the error format that MinIO's tools expect. */
function notImplemented(Message: string): S3Response {
  const text = JSON.stringify({ Code: 'NotImplemented', Message });
  return {
    status: 501,
    headers: {},
    body: { kind: 'text', contentType: 'application/json', text },
  };
}
