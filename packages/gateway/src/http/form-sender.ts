import type { Clock } from '@azimuth/common';
import { accessOf, ANONYMOUS, parseTimestamp } from '@azimuth/iam';
import type {
  Authenticator,
  Authorizer,
  Principal,
  RequestFacts,
  SignatureFacts,
} from '@azimuth/iam';

import type { FormSender, SignedForm } from '../s3/request';

/** Authenticates a POST form's policy signature. IAM conditions see the form fields as headers. */
export function formSender(
  { signed, headers }: SignedForm,
  options: {
    readonly authenticator: Authenticator;
    readonly authorizer: Authorizer;
    readonly facts: RequestFacts;
    readonly clock: Clock;
  },
): FormSender {
  const { authenticator, authorizer, facts, clock } = options;
  const { nowMs } = facts;
  let principal: Principal = ANONYMOUS;
  let signature: SignatureFacts | null = null;
  if (signed !== null) {
    const isV2 = 'accessKeyId' in signed;
    principal = isV2
      ? authenticator.authenticatePolicyV2(signed, nowMs)
      : authenticator.authenticatePolicy(signed, nowMs);
    signature = {
      version: isV2 ? 'AWS' : signed.algorithm,
      type: 'POST',
      ageMs: isV2 ? 0 : nowMs - (parseTimestamp(signed.timestamp) ?? nowMs),
      contentSha256: 'UNSIGNED-PAYLOAD',
    };
  }
  // POST Object ignores `x-amz-*` and `if-*` headers, so they must not satisfy a policy condition.
  const ofRequest = [...facts.headers].filter(([name]) => !/^(?:x-amz|if)-/.test(name));
  const formFacts = { ...facts, headers: new Map([...ofRequest, ...headers]), signature };
  return { principal, access: accessOf(authorizer, principal, formFacts, clock) };
}
