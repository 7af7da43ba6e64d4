import type { SequentialModel } from './linearizability';

/** A client request for one key of an unversioned bucket. Every PUT has a unique ETag. */
export type ObjectInput =
  | {
      readonly kind: 'put';
      readonly etag: string;
      /** True for a PUT with `If-None-Match: *`. */
      readonly onlyIfAbsent: boolean;
      readonly ifMatch: string | null;
    }
  | { readonly kind: 'delete'; readonly ifMatch: string | null }
  | { readonly kind: 'get' };

export type ObjectOutput =
  | { readonly kind: 'done' }
  /** A condition was false: 412, or 404 for a write with If-Match. */
  | { readonly kind: 'refused' }
  /** The result of GET or HEAD. A null ETag means 404. */
  | { readonly kind: 'found'; readonly etag: string | null };

/** ETag of the object; null when it does not exist. */
type ObjectState = string | null;

/**
 * Models an S3 key as a register with conditional writes (C-5, C-6, C-10 in docs/s3-rules.md).
 * DELETE of a missing key succeeds.
 */
export const OBJECT_MODEL: SequentialModel<ObjectState, ObjectInput, ObjectOutput> = {
  initial: null,

  step(state, input, output) {
    if (input.kind === 'get') {
      if (output === null) return state;
      return output.kind === 'found' && output.etag === state ? state : undefined;
    }
    const isHeld = conditionsHold(state, input);
    const after = isHeld ? (input.kind === 'put' ? input.etag : null) : state;
    if (output === null) return after;
    return output.kind === (isHeld ? 'done' : 'refused') ? after : undefined;
  },

  fingerprint: (state) => state ?? '',
};

function conditionsHold(state: ObjectState, input: Exclude<ObjectInput, { kind: 'get' }>): boolean {
  if (input.kind === 'delete') {
    return input.ifMatch === null || state === null || input.ifMatch === state;
  }
  if (input.onlyIfAbsent) return state === null;
  return input.ifMatch === null || input.ifMatch === state;
}
