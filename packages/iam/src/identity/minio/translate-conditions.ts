import { knownPart, matches, NAME_KEY, NAME_KEYS, withOurVariables } from './minio-patterns';

/** One key under one operator of a condition block. */
export interface Condition {
  readonly operator: string;
  readonly key: string;
  readonly values: readonly string[];
}

/** Condition keys that have the same value in MinIO and Azimuth for every action. */
const SAME_KEYS: ReadonlySet<string> = new Set([
  'aws:CurrentTime',
  'aws:EpochTime',
  'aws:SecureTransport',
  'aws:SourceIp',
  's3:authType',
  's3:delimiter',
  's3:max-keys',
  's3:object-lock-legal-hold',
  's3:object-lock-mode',
  's3:object-lock-retain-until-date',
  's3:prefix',
  's3:signatureAge',
  's3:signatureversion',
  's3:x-amz-content-sha256',
  's3:x-amz-metadata-directive',
  's3:x-amz-server-side-encryption',
  's3:x-amz-server-side-encryption-customer-algorithm',
  's3:x-amz-storage-class',
]);
/** Condition keys that MinIO sets to the empty string where Azimuth leaves them absent. */
const NEVER_ABSENT: ReadonlySet<string> = new Set(['aws:Referer', 'aws:UserAgent', 's3:versionid']);
/** For each condition key here, the only actions where MinIO and Azimuth agree on its value. */
const ACTIONS_OF_KEY: ReadonlyMap<string, RegExp> = new Map([
  ['s3:ExistingObjectTag', /^(?:GetObject(?:Version)?|(?:Get|Delete)Object(?:Version)?Tagging)$/],
  ['s3:RequestObjectTag', /^PutObject(?:(?:Version)?Tagging)?$/],
  ['s3:RequestObjectTagKeys', /^PutObject(?:(?:Version)?Tagging)?$/],
  ['s3:object-lock-remaining-retention-days', /^PutObjectRetention$/],
]);

const STRING = /^(ForA(?:llValues|nyValue):)?String(Not)?(Equals|EqualsIgnoreCase|Like)$/;
const OTHER =
  /^(?:Bool|Null|(?:Not)?IpAddress|(?:Numeric|Date)(?:(?:Not)?Equals|(?:Less|Greater)Than(?:Equals)?)|NumericGreaterThanIfExists)$/;

/** Translates a MinIO condition for one action into a conjunction; null if that is impossible. */
export function translateCondition(condition: Condition, action: string): Condition[] | null {
  const { operator } = condition;
  const key = translateKey(condition.key, action);
  if (key === null || condition.values.some((value) => knownPart(value) !== value)) return null;
  const values = condition.values.map(withOurVariables);
  const present = { operator: 'Null', key, values: ['false'] };
  if (OTHER.test(operator)) {
    if (NEVER_ABSENT.has(key)) return null;
    // `…NotEquals` holds for an absent key in AWS but not in MinIO, so also require the key.
    return [{ operator, key, values }, ...(operator.endsWith('NotEquals') ? [present] : [])];
  }
  const [, quantifier, not = '', test] = STRING.exec(operator) ?? [];
  if (test === undefined) return null;
  const plain = { operator: `String${not}${test}`, key, values };
  // MinIO reads `ForAllValues:StringNot…` as "not all match": AWS's `ForAnyValue:StringNot…`.
  if (quantifier === 'ForAllValues:') {
    if (NEVER_ABSENT.has(key)) return null;
    return [{ ...plain, operator: `${not ? 'ForAnyValue:' : quantifier}${plain.operator}` }];
  }
  const isEmptyListed = values.some((value) => (test === 'Like' ? matches(value, '') : !value));
  if (!NEVER_ABSENT.has(key) || !isEmptyListed) return [plain];
  return not ? [plain, present] : [{ ...plain, operator: `${plain.operator}IfExists` }];
}

function translateKey(key: string, action: string): string | null {
  if (NAME_KEYS.includes(key)) return NAME_KEY;
  if (SAME_KEYS.has(key) || NEVER_ABSENT.has(key)) return key;
  const [name = ''] = key.split('/', 1);
  return ACTIONS_OF_KEY.get(name)?.test(action) === true ? key : null;
}
