import { invalidArgument } from '../s3-error';
import type { Headers } from './headers';

export const LOCK_MODE = 'x-amz-object-lock-mode';
export const LOCK_UNTIL = 'x-amz-object-lock-retain-until-date';
export const LEGAL_HOLD = 'x-amz-object-lock-legal-hold';
export const BYPASS = 'x-amz-bypass-governance-retention';

/** True when a request asks to bypass GOVERNANCE retention. It needs the permission too (O-12). */
export function asksForBypass(headers: Headers): boolean {
  return headers.get(BYPASS)?.toLowerCase() === 'true';
}

/** True when CreateBucket asks for Object Lock (O-1). @throws S3Error InvalidArgument */
export function asksForBucketLock(headers: Headers): boolean {
  const name = 'x-amz-bucket-object-lock-enabled';
  const text = headers.get(name)?.toLowerCase() ?? 'false';
  if (text === 'true' || text === 'false') return text === 'true';
  throw invalidArgument(`Invalid value for ${name}`, name, text);
}
