import { schedulerOf } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { BucketRecord, UploadRecord, VersionHead } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import type { PrincipalMatch } from './policy/policy-principal';
import type { Principal } from './principals/principal';

export interface AccessTarget {
  /** The target bucket. Null for ListBuckets and for a bucket that does not exist yet. */
  readonly bucket: BucketRecord | null;
  readonly bucketName: string | null;
  readonly key: string | null;
  readonly versionId: string | null;
  /** This request writes the object. Where ACLs are enabled, its writer will own it. */
  readonly isNew?: boolean;
  /**
   * True if the object's key or tags are in the request body, which is not read yet. Authorization
   * then asks only whether the action could be allowed for some object.
   */
  readonly isUnknown?: boolean;
  /** ARN of the resource, for actions of other services than S3. */
  readonly arn?: string;
  /** Set for a KMS key. Even its owner needs permission from the key policy or a grant. */
  readonly kmsKey?: {
    readonly accountId: string;
    readonly policy: string;
    readonly grant: PrincipalMatch;
  };
  /** Looks up the version if a rule needs its ACL or tags; null if missing. Absent for buckets. */
  readonly object?: () => Promise<VersionHead | null>;
  /** The upload that the request names. It is looked up only when it matters who began it. */
  readonly upload?: () => Promise<UploadRecord | null>;
}

/** The `sourceIp` of a client for which a trusted proxy reports no address (RFC 7239, 6.2). */
export const UNKNOWN_SOURCE_IP = 'unknown';

/** Properties of the request and of its connection, for conditions. */
export interface RequestFacts {
  readonly sourceIp: string;
  readonly isSecure: boolean;
  /** TLS version, such as `1.3`. Absent without TLS, or when a proxy terminated it. */
  readonly tlsVersion?: string;
  readonly nowMs: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly query: ReadonlyMap<string, string>;
  readonly signature: SignatureFacts | null;
}

export interface SignatureFacts {
  /** The signature algorithm: `AWS4-HMAC-SHA256` or `AWS`. */
  readonly version: string;
  readonly type: 'REST-HEADER' | 'REST-QUERY-STRING' | 'POST';
  readonly ageMs: number;
  readonly contentSha256: string;
}

/** One action for which the principal needs permission. */
export interface AccessRequest {
  readonly principal: Principal;
  /** The IAM action, such as `s3:PutObject`. */
  readonly action: string;
  readonly target: AccessTarget;
  readonly facts: RequestFacts;
  /** Condition keys for this action only, such as `s3:RequestObjectTag/team` → values. */
  readonly conditions?: Conditions | undefined;
}

/**
 * A policy condition key, set when checking a permission that a request needs besides its main one:
 * to give a new object or bucket tags, an ACL or a lock, to read a copy source's tags, or to see a
 * bucket in a filtered list. MinIO does not require these extra permissions, so policies imported
 * from it grant them on condition that this key is set.
 */
export const IMPLIED_KEY = 'azimuth:Implied';
export const IMPLIED: Conditions = { [IMPLIED_KEY]: ['true'] };

export interface Authorizer {
  isAllowed(request: AccessRequest): boolean | Promise<boolean>;
}

/**
 * Checks permissions for one request's caller, so that an operation can authorize the other objects
 * that it touches, such as a copy source or each key of DeleteObjects (P-2).
 */
export interface RequestAccess {
  /** Requires permission for the action. @throws S3Error AccessDenied */
  require(action: string, target: AccessTarget, conditions?: Conditions): Promise<void>;
  isAllowed(action: string, target: AccessTarget, conditions?: Conditions): Promise<boolean>;
}

export type Conditions = Readonly<Record<string, readonly string[]>>;

export function accessOf(
  authorizer: Authorizer,
  principal: Principal,
  facts: RequestFacts,
  clock: Clock,
): RequestAccess {
  // This request's key in the fair CPU scheduler, as one DeleteObjects may need 1,000 checks.
  const flow = {};
  const isAllowed: RequestAccess['isAllowed'] = async (action, target, conditions) => {
    await schedulerOf(clock).step(flow);
    return authorizer.isAllowed({ principal, action, target, facts, conditions });
  };
  return {
    isAllowed,
    async require(action, target, conditions) {
      if (!(await isAllowed(action, target, conditions))) throw new S3Error('AccessDenied');
    },
  };
}
