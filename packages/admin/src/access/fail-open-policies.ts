import { Keyring } from '@azimuth/cluster-client';
import { schedulerOf } from '@azimuth/common';
import { failOpenKeys, PolicyCache } from '@azimuth/iam';
import type { PolicyDocument } from '@azimuth/iam';
import type { IdentityEntry } from '@azimuth/records';
import { bucketConfiguration } from '@azimuth/s3-protocol';

import type { Call } from '../operation';

const FINDINGS_MAX = 1_000;

type StoredPolicy = readonly [holder: string, kind: PolicyDocument['kind'], text: string];

/**
 * Lists the stored policies that allow too much: a Deny, or a restriction on an Allow, depends on a
 * condition key that we never supply. The APIs refuse such policies, but they can come from release
 * 1.0 or from the identities file.
 */
export async function listFailOpenPolicies(call: Call) {
  const cache = new PolicyCache();
  const identities = await call.metadata.queryRoot('ListIdentities', {});
  const policies: { holder: string; key: string }[] = [];
  for (const [holder, kind, text] of storedPolicies(call, identities)) {
    await schedulerOf(call.clock).step(call);
    call.signal.throwIfAborted();
    const [key] = failOpenKeys(cache.compile(text, kind));
    if (key === undefined) continue;
    if (policies.length === FINDINGS_MAX) return { policies, isTruncated: true };
    policies.push({ holder, key });
  }
  return { policies, isTruncated: false };
}

function* storedPolicies(
  call: Call,
  identities: readonly IdentityEntry[],
): Generator<StoredPolicy> {
  for (const bucket of [...call.view.buckets()]) {
    const text = bucketConfiguration(bucket, 'policy');
    if (text !== null) yield [`bucket ${bucket.name}`, 'resource', text];
  }
  for (const { arn, policy } of new Keyring(call).keys.all().values())
    yield [arn, 'resource', policy];
  for (const { kind, name, record } of identities) {
    const holder = `${kind} ${name}`;
    if ('assumeRolePolicy' in record)
      yield [`${holder}, trust policy`, 'trust', record.assumeRolePolicy];
    for (const [policy, text] of Object.entries(
      'inlinePolicies' in record ? record.inlinePolicies : {},
    ))
      yield [`${holder}, ${policy}`, 'identity', text];
    for (const { versionId, document } of 'versions' in record ? record.versions : [])
      yield [`${holder}, ${versionId}`, 'identity', document];
  }
}
