/** The signature of a POST form (G-12), from the fields of the form. */
export interface SignedPolicy {
  /** The POST policy in base64, exactly as received, because the signature covers this text. */
  readonly policy: string;
  readonly algorithm: string;
  readonly credential: string;
  /** The form's `x-amz-date` field. */
  readonly timestamp: string;
  readonly signatureHex: string;
  readonly sessionToken: string | null;
}

/** Like `SignedPolicy`, for Signature Version 2. */
export interface SignedPolicyV2 {
  readonly policy: string;
  readonly accessKeyId: string;
  /** The HMAC-SHA1 signature in base64. */
  readonly signature: string;
  readonly sessionToken: string | null;
}
