/** Operations on metadata nodes. They must work while a Raft group has no leader. */
import { hostSchema, invalidArgument, StoreError } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import { isChanging } from '@azimuth/records';
import * as z from 'zod';

import { IN_TIME } from '../cluster-access';
import {
  groupsLedBy,
  haltedGroups,
  queryMetadataNodes,
  raftGroupsOf,
  rootLeaderOf,
  votersOf,
} from '../metadata-status';
import type { HaltedGroup } from '../metadata-status';
import { flag, reads, text, withoutQuorum, writes } from '../operation';
import type { Call, Fields } from '../operation';

const POLL_MS = 500;
const CHANGE_TIMEOUT_MS = 300_000;
const HALT_TIMEOUT_MS = 2_000;
/** How long to wait for Raft followers to learn of a commit and apply it. */
const SETTLE_MS = 500;

const port = z.int().min(1).max(65_535);
const MEMBERS = {
  add: z
    .array(z.strictObject({ nodeId: text, zone: text, host: text.pipe(hostSchema), port }))
    .default([]),
  remove: z.array(text).default([]),
  /** True to add nodes that hold only a share of the index groups, and do not vote in `root`. */
  indexHost: flag,
  dryRun: flag,
  /** True to wait until every Raft group has its new voters. */
  wait: flag,
};
const LEADERS = {
  outOfZone: text.optional(),
  outOfNode: text.optional(),
  backToZone: text.optional(),
  backToNode: text.optional(),
  dryRun: flag,
};
const SPLIT = { to: z.int().min(1).max(INDEX_GROUPS_MAX), dryRun: flag, wait: flag };
/** A log entry on which a Raft group has halted. `all` also skips later ones that fail alike. */
const ENTRY = { group: text, index: z.int().positive(), all: flag };

export const METADATA_OPERATIONS = {
  ListMetadataNodes: withoutQuorum(reads({}, listNodes)),
  ChangeMetadataNodes: withoutQuorum(writes(MEMBERS, changeNodes)),
  TransferLeaders: withoutQuorum(writes(LEADERS, transferLeaders)),
  SplitIndexGroups: writes(SPLIT, splitGroups),
  SkipLogEntry: withoutQuorum(writes(ENTRY, skipEntry)),
};

/** Lists the metadata nodes. The list comes from the root leader, or else from any live node. */
async function listNodes(call: Call) {
  const responses = await queryMetadataNodes(call);
  const { statuses } = responses;
  const source = rootLeaderOf(statuses) ?? statuses[0];
  if (source === undefined)
    throw new StoreError('UNAVAILABLE', {
      reason: 'no metadata node responds',
      hint: 'check that the metadata nodes run',
    });
  const groups = raftGroupsOf(responses).map((name) => ({
    name,
    voters: votersOf(responses, name),
  }));
  return source.metadataNodes.map((node) => ({
    ...node,
    isReachable: statuses.some(({ nodeId }) => nodeId === node.nodeId),
    /** The Raft groups in which the node currently votes. */
    votesIn: groups
      .filter(({ voters }) => voters.some(({ nodeId }) => nodeId === node.nodeId))
      .map(({ name }) => name),
    leads: groupsLedBy(node.nodeId, statuses),
  }));
}

/**
 * Adds and removes metadata nodes, and reports the effects as text.
 *
 * @throws StoreError TIMEOUT when the change takes too long. It continues in the background.
 */
async function changeNodes(
  { metadata, clock, report }: Call<string>,
  { add, remove, indexHost, dryRun, wait }: Fields<typeof MEMBERS>,
) {
  const change = {
    kind: 'change',
    add,
    remove,
    ...(indexHost && { hosts: 'always' as const }),
  } as const;
  await report((await metadata.intend(change, dryRun, IN_TIME)).lines);
  if (dryRun || !wait) return { isDone: false };
  const deadlineMs = clock.monotonicMs() + CHANGE_TIMEOUT_MS;
  while (clock.monotonicMs() <= deadlineMs) {
    await clock.sleep(POLL_MS);
    const nodes = rootLeaderOf(await metadata.status(IN_TIME))?.metadataNodes ?? [];
    // A new leader may still report the old members, so check that our change is in its list.
    const has = (name: string): boolean => nodes.some(({ nodeId }) => nodeId === name);
    const isSeen = nodes.length > 0 && add.every(({ nodeId }) => has(nodeId)) && !remove.some(has);
    if (isSeen && !nodes.some(isChanging)) return { isDone: true };
  }
  throw new StoreError('TIMEOUT', {
    reason: 'some nodes do not vote yet',
    hint: 'the change continues; `azimuth metadata list` shows its progress',
  });
}

/** Splits index groups and reports each step as text. Splits continue if the caller disconnects. */
async function splitGroups(
  { metadata, view, clock, report, signal }: Call<string>,
  { to, dryRun, wait }: Fields<typeof SPLIT>,
) {
  const isDone = (): boolean => view.map().settings.indexGroups >= to;
  const intend = async (isDryRun: boolean): Promise<readonly string[]> =>
    (await metadata.intend({ kind: 'split', indexGroups: to }, isDryRun, { signal })).lines;
  let shown = await intend(dryRun);
  await report(shown);
  while (wait && !dryRun && !isDone()) {
    await clock.sleep(POLL_MS, signal);
    const lines = isDone() ? shown : await intend(true);
    await report(lines.filter((line) => !shown.includes(line)));
    shown = lines;
  }
  return { isDone: !dryRun && isDone() };
}

function transferLeaders({ metadata }: Call, input: Fields<typeof LEADERS>) {
  const { outOfZone, outOfNode, backToZone, backToNode } = input;
  const given = [outOfZone, outOfNode, backToZone, backToNode].filter((each) => each !== undefined);
  if (given.length !== 1) {
    const hint =
      'pass exactly one of --out-of-zone, --out-of-node, --back-to-zone and --back-to-node';
    throw invalidArgument('one zone or node is needed', hint);
  }
  const domain = { nodeId: outOfNode ?? backToNode ?? null, zone: outOfZone ?? backToZone ?? null };
  const mayLead = (outOfZone ?? outOfNode) === undefined;
  return metadata.intend({ kind: 'lead', ...domain, mayLead }, input.dryRun, IN_TIME);
}

/** Skips the entry on which a Raft group halted. `all` repeats while the same error recurs. */
async function skipEntry(call: Call<HaltedGroup>, { group, index, all }: Fields<typeof ENTRY>) {
  const findHalt = async (): Promise<HaltedGroup | undefined> => {
    const { statuses } = await queryMetadataNodes(call, HALT_TIMEOUT_MS);
    return haltedGroups(statuses).find((each) => each.group === group && each.isLeaderHalted);
  };
  const first = await findHalt();
  if (first?.index !== index) {
    throw new StoreError('PRECONDITION_FAILED', {
      reason: `${group} has no leader that has halted at entry ${index}`,
      hint: '`azimuth status` names the entries that failed',
    });
  }
  let halt: HaltedGroup | undefined = first;
  do {
    await call.metadata.skipEntry(group, halt);
    await call.report(halt);
    await call.clock.sleep(SETTLE_MS);
    halt = await findHalt();
  } while (all && halt?.error === first.error);
  if (halt === undefined) return;
  throw new StoreError('UNAVAILABLE', {
    reason: `${group} has halted again, at entry ${halt.index}, ${halt.command}: ${halt.error}`,
    hint: `skip it with \`azimuth metadata skip ${group} ${halt.index}\`; --all skips its repetitions too`,
  });
}
