/** The records of revoked access. See docs/decisions/0046-revocation.md. */
import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';
import type { DocumentKind } from './document-kind';

/** The first state machine version that records who created an access key or a trust policy. */
export const LINEAGE_APPLY_VERSION = 28;
/** Maximum length of a credential's recorded ancestry: its creator, that one's creator, etc. */
export const LINEAGE_LENGTH_MAX = 32;

/** The chain of principals that created a credential or trust policy. Revocation follows it. */
export type Lineage = Infer<typeof lineageSchema>;
export const lineageSchema = z
  .array(
    z.strictObject({
      /** The unique id of a user, role or web identity, or the account id of a root. */
      id: z.string().min(1).max(128),
      /**
       * How often the principal `id` had been revoked and reinstated when it issued the credential.
       * Any revocation beyond this count came after the credential, whatever the clocks say.
       */
      generation: count,
      /**
       * When the principal `id` created the access key or trust policy. Null if it created a
       * temporary session instead, because revocation ends sessions regardless of their age.
       */
      timeMs: count.nullable(),
      /** The principal's ARNs and access key ids, which identify it even after their deletion. */
      aliases: z.array(z.string()).readonly().optional(),
    }),
  )
  .readonly();

/** The history of revocations of one principal's credentials. */
export interface RevocationRecord {
  /** The principal's ARN at the time of the last revocation, for display. */
  readonly name: string;
  /** True from when the principal's credentials are revoked until the principal is reinstated. */
  readonly isSuspended: boolean;
  /** Oldest first. Entry N covers credentials issued after the principal's Nth reinstatement. */
  readonly revocations: readonly {
    readonly revokedMs: number;
    /** Keys and trust policies that the revoked user or role created since then are revoked too. */
    readonly sinceMs: number;
    /** The principal's own access keys at the time of the revocation. */
    readonly keyIds: readonly string[];
    /** True if the revocation was undone. It stays, as credentials refer to array positions. */
    readonly isUndone: boolean;
  }[];
}

/** The type of metadata record that lists when a user's or role's credentials were revoked. */
export const REVOCATION: DocumentKind<RevocationRecord> = 'revocation';
