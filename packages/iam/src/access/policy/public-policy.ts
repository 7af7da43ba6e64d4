import type { Condition } from './conditions/condition';
import { parseIpRange } from './conditions/ip-range';
import type { IpRange } from './conditions/ip-range';
import type { PolicyDocument, Statement } from './policy-document';

/**
 * P-6: a policy counts as public unless every statement that allows something is limited to certain
 * callers, by its principals or by a condition with fixed values.
 *
 * @see
 *   https://docs.aws.amazon.com/AmazonS3/latest/userguide/access-control-block-public-access.html
 */
export function isPublicPolicy(policy: PolicyDocument): boolean {
  return policy.statements.some(isPublicStatement);
}

function isPublicStatement({ effect, principal, conditions }: Statement): boolean {
  if (effect === 'Deny') return false;
  const isForSome =
    principal !== null &&
    !principal.isNegated &&
    principal.principals.every(({ kind }) => kind !== 'everybody');
  return !isForSome && !conditions.some(restricts);
}

/** Condition keys that make a statement non-public when it requires fixed values for them. */
const EQUALITIES: ReadonlySet<string> = new Set([
  'aws:sourcearn',
  'aws:sourcevpc',
  'aws:sourcevpce',
  'aws:sourceowner',
  'aws:sourceaccount',
  'aws:userid',
  'aws:principalorgid',
  's3:x-amz-server-side-encryption-aws-kms-key-id',
  's3:dataaccesspointarn',
  's3:dataaccesspointaccount',
]);
/** ARN condition keys that make a statement non-public if the ARN's account is fixed. */
const ACCOUNT_WIDE: ReadonlySet<string> = new Set(['s3:dataaccesspointarn', 'aws:sourcearn']);

function restricts(condition: Condition): boolean {
  const { operator, quantifier, ifExists, key, values } = condition;
  // These operators also match requests that lack the condition key, so access stays public.
  if (operator.isNegated || operator.kind === 'null' || ifExists || quantifier === 'all') {
    return false;
  }
  if (values.length === 0) return false;
  if (key === 'aws:sourceip') return values.every(({ source }) => isNarrow(parseIpRange(source)));
  if (!EQUALITIES.has(key)) return false;
  return values.every(({ source, hasVariable }) => {
    if (hasVariable || source.includes('${')) return false;
    return ACCOUNT_WIDE.has(key) ? hasFixedAccount(source) : !/[*?]/.test(source);
  });
}

function hasFixedAccount(arn: string): boolean {
  return !/[*?]/.test(arn) || /^arn:[^:]*:[^:]*:[^:]*:\d{12}:/.test(arn);
}

const PREFIX_LENGTH_MIN = { ipv4: 8, ipv6: 32 } as const;

/** True if an IP range is small enough to be non-public. Private ranges are not exempt. */
function isNarrow(range: IpRange | null): boolean {
  return range !== null && range.prefixLength >= PREFIX_LENGTH_MIN[range.family];
}
