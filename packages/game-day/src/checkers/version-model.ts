import type { SequentialModel } from './linearizability';

/** A client request for one key of a versioned bucket. Every PUT has a unique ETag. */
export type VersionInput =
  | { readonly kind: 'put'; readonly etag: string }
  /** Without a version id: adds a delete marker. */
  | { readonly kind: 'delete' }
  | { readonly kind: 'delete-version'; readonly versionId: string }
  | { readonly kind: 'get' }
  | { readonly kind: 'get-version'; readonly versionId: string };

export type VersionOutput =
  /** The request created this version. */
  | { readonly kind: 'made'; readonly versionId: string }
  | { readonly kind: 'done' }
  /** A read's result. A null `etag` is a delete marker or, with a null `versionId`, "not found". */
  | {
      readonly kind: 'found';
      readonly etag: string | null;
      readonly versionId: string | null;
    };

export interface Version {
  /** The version id; null while unknown, because the write got no response. */
  readonly versionId: string | null;
  /** The version's ETag; null for a delete marker. */
  readonly etag: string | null;
}

type VersionState = readonly Version[];

/**
 * The S3 specification of one key of a versioned bucket. Versions never change and keep their ids.
 * A delete without a version id adds a delete marker. A delete with a version id removes only that
 * version, and succeeds if it no longer exists.
 */
export const VERSION_MODEL: SequentialModel<VersionState, VersionInput, VersionOutput> = {
  initial: [],

  step(state, input, output) {
    switch (input.kind) {
      case 'put':
        return make(state, input.etag, output);
      case 'delete':
        return make(state, null, output);
      case 'delete-version':
        return state.filter(({ versionId }) => versionId !== input.versionId);
      case 'get':
        return output === null ? state : seeCurrent(state, output);
      case 'get-version':
        return output === null ? state : seeVersion(state, input.versionId, output);
    }
  },

  fingerprint: (state) =>
    state.map(({ versionId, etag }) => `${versionId ?? '?'}=${etag ?? ''}`).join(),
};

function make(
  state: VersionState,
  etag: string | null,
  output: VersionOutput | null,
): VersionState | undefined {
  if (output !== null && output.kind !== 'made') return undefined;
  const versionId = output?.versionId ?? null;
  const isKnown = versionId !== null && state.some((version) => version.versionId === versionId);
  return isKnown ? undefined : [{ versionId, etag }, ...state];
}

/** Checks a read of the newest version, and learns its id from the response if it was unknown. */
function seeCurrent(state: VersionState, output: VersionOutput): VersionState | undefined {
  if (output.kind !== 'found') return undefined;
  const [current, ...older] = state;
  if (current === undefined) {
    return output.etag === null && output.versionId === null ? state : undefined;
  }
  if (current.etag !== output.etag) return undefined;
  if (current.versionId === output.versionId) return state;
  return current.versionId === null
    ? [{ ...current, versionId: output.versionId }, ...older]
    : undefined;
}

function seeVersion(
  state: VersionState,
  versionId: string,
  output: VersionOutput,
): VersionState | undefined {
  if (output.kind !== 'found') return undefined;
  const version = state.find((each) => each.versionId === versionId);
  return (version?.etag ?? null) === output.etag ? state : undefined;
}
