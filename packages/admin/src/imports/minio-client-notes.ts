import type { ImportNote } from '@azimuth/iam';

/** What `minioCompatibility` does not change. Keep it in step with docs/from-minio.md. */
const DIFFERENCES = [
  'new policies follow AWS: versions and tags have their own actions, and a bucket policy binds users too',
  'a new bucket blocks public policies, and needs a CORS rule for browsers',
  'keys are not normalized: /a and a are different objects',
  'the source of a copy must be percent-encoded',
  'with versioning, deleting an absent key creates a delete marker',
  'metadata outside ASCII is returned in RFC 2047 encoding, and x-minio-meta-* is dropped',
  "tags that begin with aws:, and MinIO's extensions of lifecycle and versioning, are rejected",
  "notifications have the format of AWS, and MinIO's admin API (mc admin) is not served",
];

/** The advice of `import plan` for applications that were written against MinIO. */
export const MINIO_CLIENT_NOTES: readonly ImportNote[] = [
  {
    subject: 'clients',
    problem:
      'run each server with --minio-compatibility (Helm: minioCompatibility=true) before they ' +
      'switch; otherwise, signatures for other regions, ACL headers and other requests that ' +
      'MinIO accepts are rejected, as on AWS',
  },
  ...DIFFERENCES.map((problem) => ({ subject: 'still differs from MinIO', problem })),
];
