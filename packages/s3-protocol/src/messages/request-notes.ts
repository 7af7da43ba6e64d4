/** Details that a request handler records for the access log and audit trail. Never secrets. */
export interface RequestNotes {
  /** `iam`, `sts`, `kms`, `admin` or `signin`; absent for S3. */
  service?: string;
  /** True if the request changes nothing. If absent, that is inferred from the operation name. */
  isReadOnly?: boolean;
  errorCode?: string;
  /** An unexpected error that the client saw as an internal error. */
  internalError?: unknown;
  /** The audit event's `requestParameters`: what the request acts on, such as a KMS key id. */
  parameters?: Readonly<Record<string, string | undefined>>;
  /** The request's XML or JSON body, if it has one. */
  document?: Buffer;
  /** The object key of a POST form upload, which is not in the URL. */
  key?: string;
  /** The size of the version or part that was written. */
  sizeBytes?: number;
  /** Objects that the URL does not name: a copy's source, or the entries of DeleteObjects. */
  others?: TouchedObject[];
}

export interface TouchedObject {
  readonly bucket: string;
  readonly key: string;
  readonly versionId: string | null;
  /** This object's own HTTP status in a multi-object request. Default: the request's status. */
  readonly status?: number;
  readonly errorCode?: string;
}
