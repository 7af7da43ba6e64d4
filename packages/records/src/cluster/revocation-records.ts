/** The records of revoked access. See docs/decisions/0046-revocation.md. */
import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';
import type { DocumentKind } from './document-kind';

/** The first state machine version that records who created an access key or a trust policy. */
export const LINEAGE_APPLY_VERSION = 28;
/** Longest recorded chain of principals in which each created the next one's credentials. */
export const LINEAGE_LENGTH_MAX = 32;

/** The chain of principals that created a credential or trust policy. Revocation follows it. */
export type Lineage = Infer<typeof lineageSchema>;
export const lineageSchema = z
  .array(
    z.strictObject({
      /** The unique id of a user, role or web identity, or the account id of a root. */
      id: z.string().min(1).max(128),
      /**
       * How often this principal had been revoked and reinstated before it issued the credential.
       * This tells, without a clock, which revocations came after the credential.
       */
      generation: count,
      /**
       * When this principal created the access key or trust policy. Null for a temporary session,
       * which is revoked regardless of its age.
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
  /** Oldest first. Entry N revokes credentials issued after access had been restored N times. */
  readonly revocations: readonly {
    readonly revokedMs: number;
    /** Also revokes the keys and trust policies that this user or role made from this time on. */
    readonly sinceMs: number;
    /** The principal's own access keys at the time of the revocation. */
    readonly keyIds: readonly string[];
    /** True if undone. The entry is kept, because credentials refer to revocations by index. */
    readonly isUndone: boolean;
  }[];
}

/** The type of metadata record that holds a principal's revocations, keyed by its unique id. */
export const REVOCATION: DocumentKind<RevocationRecord> = 'revocation';
