/** What the handler of a request tells the access log and the audit trail. Never a secret. */
export interface RequestNotes {
  /** `iam`, `sts`, `kms`, `admin` or `signin`; absent for S3. */
  service?: string;
  /** Set where the name of the operation does not tell it. */
  isReadOnly?: boolean;
  errorCode?: string;
  /** An unexpected error that the client saw as an internal error. */
  internalError?: unknown;
  /** The parameters that name the targets of the request. */
  parameters?: Readonly<Record<string, string | undefined>>;
  /** The body of a request that has a document. */
  document?: Buffer;
  /** The key of a form. */
  key?: string;
  /** The size of the version or part that was written. */
  sizeBytes?: number;
  /** The source of a copy, or the entries of DeleteObjects. */
  others?: TouchedObject[];
}

export interface TouchedObject {
  readonly bucket: string;
  readonly key: string;
  readonly versionId: string | null;
  /** Default: the outcome of the request. */
  readonly status?: number;
  readonly errorCode?: string;
}
