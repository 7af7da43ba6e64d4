/** A varied set of identities for a real MinIO. `minio-rights.ts` finds out what each may do. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const [DOCS, SHARED] = ['rights-docs', 'rights-shared'];
/** The shortest secret that MinIO takes. All callers have it. */
export const SECRET = '8 chars!';

const arns = (...paths: string[]) => paths.map((path) => `arn:aws:s3:::${path}`);
const statement = (Effect: string) => (actions: string, paths: string[], Condition?: object) => ({
  Sid: 'repeated',
  Effect,
  Action: actions.split(' ').map((action) => `s3:${action}`),
  Resource: arns(...paths),
  Condition,
});
const [allow, deny] = [statement('Allow'), statement('Deny')];
const ALL = allow('*', ['*']);
const BOTH = [DOCS, `${DOCS}/*`];
const documentOf = (Statement: readonly object[]) =>
  JSON.stringify({ Version: '2012-10-17', Id: 'an-id', Statement });

/** Each policy has a user of the same name. */
const POLICIES: Readonly<Record<string, readonly object[]>> = {
  'no-delete': [ALL, deny('DeleteObject', ['*'])],
  'no-delete-version': [ALL, deny('DeleteObjectVersion', [`${DOCS}/*`])],
  'no-get': [ALL, deny('GetObject', [`${DOCS}/secret/*`])],
  'no-get-version': [ALL, deny('GetObjectVersion', [`${DOCS}/*`])],
  'no-objects': [ALL, deny('*', [`${DOCS}/*`])],
  'no-tags': [ALL, deny('PutObjectTagging GetObjectTagging ListAllMyBuckets', ['*'])],
  'no-list': [ALL, deny('ListBucket', [DOCS])],
  'objects-only': [allow('*', [`${DOCS}/*`])],
  'bucket-only': [allow('*', [DOCS])],
  usual: [allow('GetObject PutObject DeleteObject ListBucket', BOTH)],
  versions: [allow('GetObjectVersion DeleteObjectVersion ListBucketVersions', BOTH)],
  wildcards: [allow('Get* List*', ['rights-d*']), allow('Put*', ['*shared', '*/other/*'])],
  locks: [
    allow('GetObjectRetention PutObjectLegalHold PutObject', BOTH),
    allow('PutObjectRetention GetObjectLegalHold DeleteObject', [`${SHARED}/*`]),
  ],
  'not-resource': [{ ...ALL, Resource: undefined, NotResource: arns(`${DOCS}/*`) }],
  'by-address': [
    allow('*', BOTH, { IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } }),
    allow('*', ['*'], { IpAddress: { 'aws:SourceIp': '10.0.0.0/8' } }),
    deny('DeleteObject', ['*'], { Bool: { 'aws:SecureTransport': 'false' } }),
  ],
  'by-tag': [
    allow('GetObject', [`${DOCS}/*`], { StringEquals: { 's3:ExistingObjectTag/team': 'blue' } }),
    allow('GetObject', [`${SHARED}/*`], { StringEquals: { 's3:ExistingObjectTag/team': 'red' } }),
    allow('PutObject', [`${DOCS}/*`], { StringEquals: { 's3:RequestObjectTag/team': 'blue' } }),
  ],
  'by-absent-value': [
    ALL,
    deny('DeleteObject', [`${DOCS}/*`], { StringNotEquals: { 's3:versionid': '' } }),
    deny('GetObject', [`${DOCS}/*`], { StringLike: { 'aws:Referer': '*' } }),
    deny('ListBucket ListBucketVersions', ['*'], { NumericNotEquals: { 's3:max-keys': '5' } }),
    deny('PutObject', [`${SHARED}/*`], {
      'ForAllValues:StringNotEquals': { 's3:RequestObjectTagKeys': ['size'] },
    }),
  ],
  'by-group': [ALL, deny('PutObject', [`${DOCS}/*`], { StringEquals: { 'aws:groups': 'x' } })],
  large: Array.from({ length: 60 }, (_, index) =>
    allow('*', [`${index === 59 ? DOCS : index}/*`], {
      StringNotEquals: { 'aws:UserAgent': `agent ${index}` },
    }),
  ),
  'a:colon': [allow('GetObject', [`${SHARED}/*`])],
};
const HOME = [
  allow('GetObject PutObject DeleteObject', [`${DOCS}/home/\${aws:username}/*`]),
  allow('ListBucket', [DOCS], { StringLike: { 's3:prefix': 'home/${aws:username}/*' } }),
];
const CANNED = ['readonly', 'readwrite', 'writeonly', 'diagnostics', 'consoleAdmin'];

/** The other users, with their policies. */
const USERS: Readonly<Record<string, readonly string[]>> = {
  alice: ['home'],
  ALICE: ['home'],
  'al@example.com': ['readonly', 'writeonly'],
  'jörg/b': ['usual'],
  member: ['readwrite'],
  'member-only': [],
  'in-disabled-group': ['readwrite'],
  disabled: ['readwrite'],
  nobody: [],
};
const GROUPS = {
  careful: { policies: ['no-delete'], members: ['member', 'member-only'] },
  'former:staff': { policies: ['readonly'], members: ['in-disabled-group'] },
};

/** Service accounts by name. A null parent means the root user. */
const SERVICE_ACCOUNTS: Readonly<Record<string, [parent: string | null, policy?: object[]]>> = {
  'svc.backup': ['alice'],
  'svc.of-ALICE': ['ALICE', [ALL]],
  'svc.narrow': ['member', [allow('GetObject ListBucket DeleteObject DeleteObjectVersion', BOTH)]],
  'svc.usual': ['readwrite', [...(POLICIES['usual'] ?? [])]],
  'svc.deny': ['readwrite', [ALL, deny('*', [`${SHARED}/*`])]],
  'svc.root': [null],
  'svc.root-narrow': [null, [allow('GetObject', [`${DOCS}/*`])]],
  'svc.of-disabled': ['disabled'],
  'svc.of-group': ['in-disabled-group'],
  'svc.off': ['readwrite'],
  'svc.expires': ['readonly'],
};

/** The access keys of all users and service accounts. */
export const CALLERS: readonly string[] = [
  ...CANNED,
  ...[POLICIES, USERS, SERVICE_ACCOUNTS].flatMap((each) => Object.keys(each)),
];

/** The policy of the bucket `SHARED`. Its Deny must not bind users, and its Allow not help them. */
export const BUCKET_POLICY = documentOf(
  [
    allow('GetObject PutObject DeleteObject', [`${SHARED}/*`]),
    allow('ListBucket', [SHARED], { StringLike: { 's3:prefix': 'public/*' } }),
    deny('PutObject DeleteObject', [`${SHARED}/public/*`]),
    { ...allow('GetObjectTagging', [`${SHARED}/*`]), Principal: { AWS: ['nobody'] } },
  ].map((each) => ({ Principal: { AWS: ['*'] }, ...each })),
);

export interface MinioAdmin {
  /** Runs `mc admin` in `directory`, where the alias `minio` has the credentials of the root. */
  readonly admin: (...args: string[]) => Promise<string>;
  readonly directory: string;
  readonly rootUser: string;
}

/** Creates the identities in MinIO. */
export async function addIdentities({ admin, directory, rootUser }: MinioAdmin): Promise<void> {
  const fileOf = (statements: readonly object[]): string => {
    writeFileSync(join(directory, 'policy.json'), documentOf(statements));
    return 'policy.json';
  };
  for (const [name, statements] of Object.entries({ ...POLICIES, home: HOME }))
    await admin('policy', 'create', 'minio', name, fileOf(statements));
  const named = [...CANNED, ...Object.keys(POLICIES)].map((name) => [name, [name]] as const);
  for (const [name, policies] of [...named, ...Object.entries(USERS)]) {
    await admin('user', 'add', 'minio', name, SECRET);
    if (policies.length > 0) await admin('policy', 'attach', 'minio', ...policies, '--user', name);
  }
  for (const [name, { policies, members }] of Object.entries(GROUPS)) {
    await admin('group', 'add', 'minio', name, ...members);
    await admin('policy', 'attach', 'minio', ...policies, '--group', name);
  }
  const tomorrow = new Date(Date.now() + 86_400_000).toISOString().replace(/\.\d+/, '');
  for (const [key, [parent, policy]] of Object.entries(SERVICE_ACCOUNTS)) {
    await admin(
      ...['user', 'svcacct', 'add', 'minio', parent ?? rootUser],
      ...['--access-key', key, '--secret-key', SECRET],
      ...(policy === undefined ? [] : ['--policy', fileOf(policy)]),
      ...(key === 'svc.expires' ? ['--expiry', tomorrow] : []),
    );
  }
  await admin('user', 'svcacct', 'disable', 'minio', 'svc.off');
  await admin('user', 'disable', 'minio', 'disabled');
  await admin('group', 'disable', 'minio', 'former:staff');
}
