/** What the handler of a request tells the access log and the audit trail. Never a secret. */
export interface RequestNotes {
  /** `iam`, `sts` or `kms`; absent for S3. */
  service?: string;
  errorCode?: string;
  /** The parameters that name the targets of the request. */
  parameters?: Readonly<Record<string, string | undefined>>;
}
