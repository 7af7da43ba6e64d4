/** The records of revoked access. See docs/decisions/0046-revocation.md. */
import * as z from 'zod';

import { count } from '../field-schemas';
import type { Infer } from '../field-schemas';
import type { DocumentKind } from './document-kind';

/** The first state machine version that records who created an access key or a trust policy. */
export const LINEAGE_APPLY_VERSION = 28;
/** Most principals in the chain of creators of an access key or a trust policy. */
export const LINEAGE_LENGTH_MAX = 32;

/** The chain of principals that created a credential or trust policy. Revocation follows it. */
export type Lineage = Infer<typeof lineageSchema>;
export const lineageSchema = z
  .array(
    z.strictObject({
      /** The unique id of a user, role or web identity, or the account id of a root. */
      id: z.string().min(1).max(128),
      /**
       * How many revocations of the principal had been lifted when it issued the credential. This
       * orders the credential against revocations without a clock.
       */
      generation: count,
      /** When the principal created the key or policy. Null for a session: any revocation ends it. */
      timeMs: count.nullable(),
      /** The principal's ARNs and access key ids, which identify it even after their deletion. */
      aliases: z.array(z.string()).readonly().optional(),
    }),
  )
  .readonly();

/** The revocations of one principal. */
export interface RevocationRecord {
  /** The principal's ARN at the time of the last revocation, for display. */
  readonly name: string;
  /** True from a revocation until the reinstatement. */
  readonly isSuspended: boolean;
  /** The revocations in order. Entry N applies to credentials issued after N reinstatements. */
  readonly revocations: readonly {
    readonly revokedMs: number;
    /** Keys and trust policies that the principal made for others stay valid if older than this. */
    readonly sinceMs: number;
    /** The principal's own access keys at the time of the revocation. */
    readonly keyIds: readonly string[];
    /** True if undone. The entry is kept, because credentials refer to revocations by index. */
    readonly isUndone: boolean;
  }[];
}

/** The documents of revoked principals, named by the id in a {@link Lineage}. */
export const REVOCATION: DocumentKind<RevocationRecord> = 'revocation';
