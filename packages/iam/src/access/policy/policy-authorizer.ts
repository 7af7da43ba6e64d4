import type { ClusterView } from '@azimuth/cluster-client';
import { getOrAdd } from '@azimuth/common';
import { formerNamesOf } from '@azimuth/records';
import type { BucketRecord, UploadRecord, VersionHead } from '@azimuth/records';
import {
  aclOf,
  bucketConfiguration,
  ownershipOf,
  privateAcl,
  publicAccessBlockOf,
} from '@azimuth/s3-protocol';

import type { AccessRequest, AccessTarget, Authorizer, RequestFacts } from '../authorize';
import type { AccountDirectory } from '../principals/accounts';
import type { Principal } from '../principals/principal';
import { aclRuleOf, matchAcl } from './acl-access';
import type { AclRule } from './acl-access';
import { isPolicyFor } from './bucket-policy';
import { conditionContext } from './conditions/condition-keys';
import { decideAccess } from './decide-access';
import type { AccessCase } from './decide-access';
import type { OpenStatements } from './evaluate-policy';
import { IdentityPolicyIndex } from './identity-policies';
import type { IdentityPolicies } from './identity-policies';
import { isForInitiator, matchInitiator } from './initiator-access';
import { denyAll, PolicyCache } from './policy-cache';
import type { PolicyDocument } from './policy-document';
import { namesOf } from './policy-principal';
import type { PrincipalMatch } from './policy-principal';
import { isPublicPolicy } from './public-policy';

export interface PolicyAuthorizerOptions {
  readonly view: Pick<ClusterView, 'identities'>;
  readonly accounts: AccountDirectory;
  readonly region: string;
}

/** The policies and ACL settings that apply to one request, known before the object is read. */
interface Applicable {
  readonly request: AccessRequest;
  /** The IAM action, in lower case. */
  readonly action: string;
  readonly identity: IdentityPolicies | null;
  readonly session: readonly PolicyDocument[];
  readonly bucketPolicy: PolicyDocument | null;
  readonly aclRule: AclRule | null;
  /** ACLs are enabled (P-8). */
  readonly hasAcls: boolean;
}

/** The object version and multipart upload that a request targets, if authorization needs them. */
interface Stored {
  readonly object: VersionHead | null;
  readonly upload: UploadRecord | null;
}

const NOTHING_STORED: Stored = { object: null, upload: null };

/**
 * Actions that are authorized against the object's owner, who may differ from the bucket's. Those
 * in `BUCKET_AFFAIRS` match this pattern too, but are authorized against the bucket's owner.
 */
const OBJECT_ACTION = /^s3:(?:get|put|delete|restore|list|update)object/;
const BUCKET_AFFAIRS: ReadonlySet<string> = new Set([
  's3:putobject',
  's3:deleteobject',
  's3:deleteobjectversion',
]);
const WRITERS_ACL: ReadonlySet<string> = new Set(['s3:putobjectacl', 's3:putobjectversionacl']);
const POLICY = 'policy';
const ACL = 'acl';

/** Decides by policies of every kind, ACLs, Object Ownership and Block Public Access. */
export class PolicyAuthorizer implements Authorizer {
  readonly #options: PolicyAuthorizerOptions;
  readonly #cache = new PolicyCache();
  readonly #identities = new IdentityPolicyIndex(this.#cache);
  readonly #isPublic = new WeakMap<PolicyDocument, boolean>();
  readonly #policyNames = new WeakMap<BucketRecord, string | null>();
  /** Caches, per request, the policy statements that match each action and principal. */
  readonly #open = new WeakMap<RequestFacts, Map<string, OpenStatements>>();

  constructor(options: PolicyAuthorizerOptions) {
    this.#options = options;
  }

  isAllowed(request: AccessRequest): boolean | Promise<boolean> {
    if (isPlainlyOwn(request)) return true;
    const applicable = this.#applicable(request);
    const { target } = request;
    const findObject = needsObject(applicable) ? target.object : undefined;
    const findUpload = isForInitiator(applicable.action) ? target.upload : undefined;
    if (findObject === undefined && findUpload === undefined) {
      return this.#decide(applicable, NOTHING_STORED);
    }
    return Promise.all([findObject?.() ?? null, findUpload?.() ?? null]).then(([object, upload]) =>
      this.#decide(applicable, { object, upload }),
    );
  }

  #applicable(request: AccessRequest): Applicable {
    const { principal, target } = request;
    const { bucket } = target;
    const action = request.action.toLowerCase();
    const hasOwnPolicies = principal.kind === 'user' || principal.kind === 'assumed-role';
    return {
      request,
      action,
      identity: hasOwnPolicies
        ? this.#identities.of(principal, this.#options.view.identities())
        : null,
      session: (principal.session?.policies ?? []).map((text) =>
        this.#cache.compile(text, 'identity'),
      ),
      bucketPolicy: bucket === null ? null : this.#policyOf(bucket),
      aclRule: aclRuleOf(action),
      hasAcls: bucket !== null && ownershipOf(bucket) !== 'BucketOwnerEnforced',
    };
  }

  #policyOf(bucket: BucketRecord): PolicyDocument | null {
    if (bucket.configurations[POLICY] === undefined) return null;
    const text = readPolicy(bucket);
    if (typeof text !== 'string') return denyAll('resource');
    const policy = this.#cache.compile(text, 'resource');
    return this.#nameIn(policy, bucket) === null ? denyAll('resource') : policy;
  }

  /** The bucket's current or former name that the policy refers to; null if it refers to none. */
  #nameIn(policy: PolicyDocument, bucket: BucketRecord): string | null {
    if (!isRenamed(bucket)) return bucket.name;
    const find = () =>
      [bucket.name, ...formerNamesOf(bucket)].find((name) => isPolicyFor(policy, name)) ?? null;
    return getOrAdd(this.#policyNames, bucket, find);
  }

  /** The requested resource's ARNs under its bucket's former names; null if never renamed. */
  #formerArns({ request: { target }, bucketPolicy }: Applicable) {
    const { bucket, isUnknown } = target;
    if (bucket === null || !isRenamed(bucket) || isUnknown === true) return null;
    const arnUnder = (bucketName: string): string => resourceArn({ ...target, bucketName });
    const nameInPolicy = bucketPolicy && this.#nameIn(bucketPolicy, bucket);
    return {
      all: formerNamesOf(bucket).map(arnUnder),
      inPolicy: arnUnder(nameInPolicy ?? bucket.name),
    };
  }

  #decide(applicable: Applicable, { object, upload }: Stored): boolean {
    const { request, action, identity, session, bucketPolicy } = applicable;
    const { principal, target } = request;
    const { bucket } = target;
    const roleArn = identity?.roleArn ?? null;
    const names = namesOf(principal, roleArn);
    const context = conditionContext({
      request,
      roleArn,
      region: this.#options.region,
      resourceAccountId: this.#accountIdOf(bucket),
      object,
      identities: this.#options.view.identities(),
    });
    const bucketOwner = bucket?.owner ?? principal.canonicalId;
    const owner = ownerOf(applicable, object);
    const initiator = matchInitiator(upload, principal);
    const former = this.#formerArns(applicable);
    return decideAccess({
      query: {
        action,
        resource: target.isUnknown === true ? null : resourceArn(target),
        formerResources: former?.all,
        context,
        names,
        known: this.#openStatements(request),
      },
      identity: identity?.policies ?? null,
      boundary: identity?.boundary ?? null,
      session,
      bucketPolicy,
      policyResource: former?.inPolicy,
      isRestricted: bucket !== null && this.#isRestricted(bucket, bucketPolicy),
      isBucketOwner: bucketOwner === principal.canonicalId,
      isOwner: owner === principal.canonicalId,
      isBucketOwners: owner === bucketOwner,
      isInitiator: initiator === 'direct',
      grant: initiator === 'none' ? this.#matchAcl(applicable, principal, object) : initiator,
      isOwnerGranted: isOwnerGranted(applicable, object),
      ...this.#rulesOfKey(request),
    });
  }

  /** For a KMS key, evaluates its key policy like a bucket policy and its grants like an ACL. */
  #rulesOfKey({ target: { kmsKey }, principal }: AccessRequest): Partial<AccessCase> | null {
    if (kmsKey === undefined) return null;
    const { policy, accountId, grant } = kmsKey;
    return {
      bucketPolicy: this.#cache.compile(policy, 'resource'),
      isOwner: accountId === principal.accountId,
      isOwnerGranted: grant !== 'none',
      grant,
    };
  }

  /**
   * Returns a per-HTTP-request cache of the policy statements that match `principal` and `action`.
   * Extra `conditions` can change what matches, so with those it returns a new, empty cache.
   */
  #openStatements({ principal, action, facts, conditions }: AccessRequest): OpenStatements {
    if (conditions !== undefined) return new Map();
    const ofRequest = getOrAdd(this.#open, facts, () => new Map());
    return getOrAdd(ofRequest, `${action} ${principal.arn}`, () => new Map());
  }

  #accountIdOf(bucket: BucketRecord | null): string | null {
    if (bucket === null) return null;
    return this.#options.accounts.byCanonicalId(bucket.owner)?.accountId ?? null;
  }

  #isRestricted(bucket: BucketRecord, policy: PolicyDocument | null): boolean {
    if (policy === null) return false;
    if (!publicAccessBlockOf(bucket, this.#options.accounts).restrictPublicBuckets) return false;
    return getOrAdd(this.#isPublic, policy, () => isPublicPolicy(policy));
  }

  #matchAcl(
    { request, action, aclRule, hasAcls }: Applicable,
    principal: Principal,
    object: VersionHead | null,
  ): PrincipalMatch {
    const { bucket, isNew, isUnknown } = request.target;
    if (!hasAcls || aclRule === null || bucket === null) return 'none';
    const isOwn = object?.owner === principal.canonicalId || isUnknown === true;
    if (aclRule.ownOnly && !isOwn) return 'none';
    const subject = {
      isAnonymous: principal.kind === 'anonymous',
      canonicalId: principal.canonicalId,
      ignoresPublic: publicAccessBlockOf(bucket, this.#options.accounts).ignorePublicAcls,
    };
    // A new object's writer owns it, so WRITE on the bucket is enough to set its ACL too.
    if (isNew === true && WRITERS_ACL.has(action)) {
      return matchAcl(bucketAcl(bucket), 'WRITE', subject);
    }
    if (aclRule.scope === 'bucket') return matchAcl(bucketAcl(bucket), aclRule.permission, subject);
    if (object === null) return 'none';
    return matchAcl(aclOf(object.acl, object.owner), aclRule.permission, subject);
  }
}

/** True if an account's root user accesses its own resources, and no policy or ACL applies. */
function isPlainlyOwn({ principal, target }: AccessRequest): boolean {
  if (principal.kind !== 'root') return false;
  if (principal.session !== null && principal.session.policies.length > 0) return false;
  const { bucket } = target;
  if (bucket === null) return target.kmsKey === undefined;
  return (
    bucket.owner === principal.canonicalId &&
    bucket.configurations[POLICY] === undefined &&
    ownershipOf(bucket) === 'BucketOwnerEnforced'
  );
}

function isRenamed({ firstName, laterNames }: BucketRecord): boolean {
  return firstName !== undefined || laterNames !== undefined;
}

function needsObject(applicable: Applicable): boolean {
  const { request, identity, session, bucketPolicy, action, aclRule, hasAcls } = applicable;
  // An ACL lets a grantee delete only its own objects, so the object's owner must be looked up.
  // That is needed only in another account's bucket: a bucket's owner may delete anything.
  const isOthers = request.target.bucket?.owner !== request.principal.canonicalId;
  const policies = [
    ...(identity?.policies ?? []),
    ...session,
    identity?.boundary ?? null,
    bucketPolicy,
  ];
  return (
    policies.some((policy) => policy?.readsObjectTags === true) ||
    (hasAcls && ((aclRule?.ownOnly === true && isOthers) || isAboutVersion(action)))
  );
}

function isAboutVersion(action: string): boolean {
  return OBJECT_ACTION.test(action) && !BUCKET_AFFAIRS.has(action);
}

/** Returns the canonical id of the owner of the target. */
function ownerOf({ request, action, hasAcls }: Applicable, object: VersionHead | null): string {
  const { target, principal } = request;
  const bucketOwner = target.bucket?.owner ?? principal.canonicalId;
  if (!hasAcls) return bucketOwner;
  if (target.isNew === true && WRITERS_ACL.has(action)) return principal.canonicalId;
  if (object === null || object.isDeleteMarker || !isAboutVersion(action)) return bucketOwner;
  return object.owner;
}

/** False if the ACL withholds READ or WRITE from the owner, who always controls the ACL itself. */
function isOwnerGranted(
  { request, aclRule, hasAcls }: Applicable,
  object: VersionHead | null,
): boolean {
  const { bucket } = request.target;
  if (!hasAcls || bucket === null || aclRule === null) return true;
  const { scope, permission, ownOnly } = aclRule;
  if (ownOnly || (permission !== 'READ' && permission !== 'WRITE')) return true;
  if (scope === 'object' && object === null) return true;
  const owner = scope === 'object' ? (object?.owner ?? bucket.owner) : bucket.owner;
  const list = scope === 'object' ? aclOf(object?.acl ?? null, owner) : bucketAcl(bucket);
  const subject = { isAnonymous: false, canonicalId: owner, ignoresPublic: false };
  return matchAcl(list, permission, subject) !== 'none';
}

function bucketAcl(bucket: BucketRecord): ReturnType<typeof privateAcl> {
  return bucketConfiguration(bucket, ACL) ?? privateAcl(bucket.owner);
}

/** Returns the stored bucket policy, or null if it cannot be parsed. */
function readPolicy(bucket: BucketRecord): unknown {
  try {
    return bucketConfiguration(bucket, POLICY);
  } catch {
    return null;
  }
}

function resourceArn({ arn, bucketName, key }: AccessTarget): string {
  if (arn !== undefined) return arn;
  if (bucketName === null) return 'arn:aws:s3:::*';
  return key === null ? `arn:aws:s3:::${bucketName}` : `arn:aws:s3:::${bucketName}/${key}`;
}
