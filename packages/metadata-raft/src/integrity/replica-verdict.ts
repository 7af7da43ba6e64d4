import type { NodeId } from '@azimuth/raft';
import type { ReplicaIntegrity, StateMark } from '@azimuth/records';

export type ReplicaVerdict =
  /** No other replica is known to have a different state. */
  | { readonly kind: 'agrees' }
  /** At log index `index`, a majority of voters agree on a state that this replica lacks. */
  | { readonly kind: 'outvoted'; readonly index: number }
  /** This replica agrees with a majority. The listed ones do not, and will find out themselves. */
  | { readonly kind: 'others'; readonly index: number; readonly nodeIds: readonly NodeId[] }
  /** Replicas differ, but no state has a majority: a voter does not respond, or several differ. */
  | { readonly kind: 'undecided'; readonly index: number };

const AGREES: ReplicaVerdict = { kind: 'agrees' };

/**
 * Compares the state hashes of `self` with those of other replicas at the same log index, so a
 * lagging replica is never taken for a corrupt one. Ignores replicas with another state machine
 * version, whose state may legitimately differ during a rolling upgrade. Pure.
 */
export function judgeReplica(
  self: NodeId,
  replicas: ReadonlyMap<NodeId, ReplicaIntegrity>,
  voterCount: number,
): ReplicaVerdict {
  const version = replicas.get(self)?.applyVersion;
  const alike = [...replicas].filter(([, integrity]) => integrity.applyVersion === version);
  const verdicts = (['digests', 'stateScans'] as const).map((kind) =>
    judgeMarks(
      self,
      new Map(alike.map(([nodeId, integrity]) => [nodeId, integrity[kind]])),
      voterCount,
    ),
  );
  return (
    verdicts.find(({ kind }) => kind === 'outvoted') ??
    verdicts.find(({ kind }) => kind !== 'agrees') ??
    AGREES
  );
}

/** Compares state hashes. The verdict comes from the newest index at which a peer differs. */
function judgeMarks(
  self: NodeId,
  marks: ReadonlyMap<NodeId, readonly StateMark[]>,
  voterCount: number,
): ReplicaVerdict {
  const own = marks.get(self) ?? [];
  for (const { index, hash } of own.toReversed()) {
    const hashes = new Map(
      [...marks].flatMap(([nodeId, list]) => {
        const found = list.find((mark) => mark.index === index);
        return found === undefined ? [] : [[nodeId, found.hash] as const];
      }),
    );
    const others = [...hashes].filter(([, other]) => other !== hash).map(([nodeId]) => nodeId);
    if (others.length === 0) continue;
    const majority = Math.floor(voterCount / 2) + 1;
    if (hashes.size - others.length >= majority) return { kind: 'others', index, nodeIds: others };
    const isOutvoted = others.some(
      (nodeId) =>
        others.filter((other) => hashes.get(other) === hashes.get(nodeId)).length >= majority,
    );
    return isOutvoted ? { kind: 'outvoted', index } : { kind: 'undecided', index };
  }
  return AGREES;
}
