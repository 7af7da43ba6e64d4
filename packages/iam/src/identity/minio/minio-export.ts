/** The identities that MinIO exports at `GET /minio/admin/v3/export-iam`. */
import { isDictionary, StoreError } from '@azimuth/common';
import { unzipSync } from 'fflate';
import * as z from 'zod';

/** A note on something that an import skipped or changed. It never contains a secret. */
export interface ImportNote {
  /** What the note is about, such as `user alice`. */
  readonly subject: string;
  readonly problem: string;
}

/** Entries by their names in MinIO. Null is an entry that we do not understand completely. */
type Entries<Entry> = ReadonlyMap<string, Entry | null>;

/** The content of a MinIO IAM export. It has plaintext secrets, so never log or store it. */
export interface MinioIdentities {
  /** Policy documents, not yet checked. */
  readonly policies: Entries<unknown>;
  readonly users: Entries<z.infer<typeof user>>;
  readonly groups: ReadonlyMap<string, MinioGroup>;
  readonly serviceAccounts: Entries<MinioServiceAccount>;
  /** The names of the policies attached to each user, by user name. */
  readonly userPolicies: Entries<readonly string[]>;
  readonly groupPolicies: Entries<readonly string[]>;
  readonly notes: readonly ImportNote[];
}

/** Maximum size of a MinIO IAM export, both compressed and uncompressed. */
const EXPORT_BYTES_MAX = 32 * 1024 * 1024;
const FILES_MAX = 100;
/** Maximum entries in each export file: the number of identities that the cluster can hold. */
const ENTRIES_MAX = 50_000;
const NAME_LENGTH_MAX = 512;
const SECRET_LENGTH_MAX = 512;

const secretKey = z.string().min(8).max(SECRET_LENGTH_MAX);
const ignored = z.unknown().optional();
const bookkeeping = { version: ignored, updatedAt: ignored };

// The schemas are strict, because a field that we do not know may restrict a right.
const user = z.strictObject({ secretKey, status: z.enum(['enabled', 'disabled']) });

const members = z.array(z.string()).nullable();
const group = z.strictObject({ ...bookkeeping, members, status: z.enum(['enabled', 'disabled']) });
interface MinioGroup {
  readonly members: readonly string[];
  readonly status: 'enabled' | 'disabled' | 'unknown';
}

const mapping = z
  .strictObject({ ...bookkeeping, policy: z.string() })
  .transform(({ policy }) => policy.split(',').flatMap((name) => name.trim() || []));

export type MinioServiceAccount = z.infer<typeof serviceAccount>;
const serviceAccount = z
  .strictObject({
    parent: z.string().max(NAME_LENGTH_MAX),
    accessKey: ignored,
    secretKey,
    // Reject groups and unknown claims: they mark service accounts of LDAP and OpenID users.
    groups: z.tuple([]).nullish(),
    claims: z.strictObject({
      accessKey: ignored,
      parent: ignored,
      exp: ignored,
      sessionPolicy: ignored,
      'sessionPolicy-extracted': ignored,
      'sa-policy': z.enum(['inherited-policy', 'embedded-policy']),
    }),
    sessionPolicy: ignored,
    status: z.enum(['on', 'off']),
    name: ignored,
    description: ignored,
    expiration: z.iso.datetime({ offset: true }).nullish(),
  })
  .refine(({ claims, sessionPolicy }) => sessionPolicy != null || claims.sessionPolicy == null)
  .transform(({ parent, secretKey: secret, sessionPolicy, status, expiration }) => {
    // MinIO writes "never" as the year 1970 or the year 1.
    const expiresMs = expiration == null ? 0 : Date.parse(expiration);
    return {
      parent,
      secretKey: secret,
      isEnabled: status === 'on',
      sessionPolicy: sessionPolicy ?? null,
      expiresMs: expiresMs > 0 ? expiresMs : null,
    };
  });

/**
 * Reads a MinIO IAM export. An entry with an unknown field becomes null, and grants nothing.
 *
 * @throws StoreError INVALID_ARGUMENT when the archive is corrupt, incomplete or too large
 */
export function readMinioIdentities(zip: Uint8Array): MinioIdentities {
  const files = unzip(zip);
  const take = <Entry>(name: string, read: (value: unknown) => Entry) => {
    const path = `iam-assets/${name}.json`;
    const entries = entriesOf(path, files.get(path));
    files.delete(path);
    return new Map(entries.map(([key, value]) => [key, read(value)]));
  };
  const identities = {
    policies: take('policies', (document) => document),
    users: take('users', orNull(user)),
    groups: take('groups', readGroup),
    serviceAccounts: take('svcaccts', orNull(serviceAccount)),
    userPolicies: take('user_mappings', orNull(mapping)),
    groupPolicies: take('group_mappings', orNull(mapping)),
  };
  const notes = [...take('stsuser_mappings', () => null).keys()].map((name) => ({
    subject: `user ${name}`,
    problem: 'users of LDAP and OpenID are not imported',
  }));
  for (const path of files.keys())
    notes.push({ subject: `file ${path}`, problem: 'this part of the export is unknown' });
  return { ...identities, notes };
}

function orNull<Entry>(schema: z.ZodType<Entry>): (value: unknown) => Entry | null {
  return (value) => schema.safeParse(value).data ?? null;
}

function readGroup(value: unknown): MinioGroup {
  const known = z.object({ members }).safeParse(value).data;
  // Without the IAM group's members, we would not know whom its policies restrict.
  if (known === undefined) throw invalid('a group has no list of members');
  return { members: known.members ?? [], status: group.safeParse(value).data?.status ?? 'unknown' };
}

function unzip(zip: Uint8Array): Map<string, Uint8Array> {
  if (zip.length > EXPORT_BYTES_MAX) throw invalid('it is too large');
  let [count, sizeBytes] = [0, 0];
  try {
    // Against zip bombs, limit the declared file sizes: fflate never allocates beyond them.
    const files = unzipSync(zip, {
      filter({ name, size, originalSize }) {
        count += 1;
        sizeBytes += Math.max(size, originalSize);
        if (count > FILES_MAX || sizeBytes > EXPORT_BYTES_MAX) throw invalid('it is too large');
        return !name.endsWith('/');
      },
    });
    return new Map(Object.entries(files));
  } catch (error) {
    throw error instanceof StoreError ? error : invalid('it is not a zip archive');
  }
}

/** Parses an export file into entries, sorted by name so that runs are deterministic. */
function entriesOf(path: string, bytes: Uint8Array | undefined): [string, unknown][] {
  // Do not treat a file that the MinIO export lacks as empty: its identities would seem deleted.
  if (bytes === undefined) throw invalid(`${path} is missing`);
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    // Drop the parser's message, because it could quote a secret.
  }
  if (!isDictionary(value)) throw invalid(`${path} is not a JSON object`);
  const entries = Object.entries(value);
  if (entries.length > ENTRIES_MAX) throw invalid(`${path} has more than ${ENTRIES_MAX} entries`);
  if (entries.some(([name]) => name === '' || Buffer.byteLength(name) > NAME_LENGTH_MAX))
    throw invalid(`${path} has a name that is empty or longer than ${NAME_LENGTH_MAX} bytes`);
  return entries.sort(([a], [b]) => (a < b ? -1 : 1));
}

function invalid(problem: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', {
    reason: `cannot read MinIO's export of identities: ${problem}`,
  });
}
