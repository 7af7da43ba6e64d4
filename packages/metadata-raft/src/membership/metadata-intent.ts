import { countEach, counted, StoreError } from '@azimuth/common';
import { isIndexHost, METADATA_NODES_MAX } from '@azimuth/records';
import type { MetadataIntent, MetadataNodeAddress, MetadataNodeEntry } from '@azimuth/records';

/** The effect of an operator's request: metadata nodes to store or remove, and text to print. */
export interface IntentPlan {
  readonly put: readonly MetadataNodeEntry[];
  readonly remove: readonly string[];
  readonly lines: readonly string[];
}

/**
 * Plans the changes that `intent` needs, given the present metadata nodes. Pure.
 *
 * @param alive the nodes that respond now
 * @param zones the zones of the cluster
 * @throws StoreError INVALID_ARGUMENT (`reason`) for a change that would cost a quorum or that
 *   contradicts itself
 */
export function planIntent(
  nodes: readonly MetadataNodeEntry[],
  intent: Exclude<MetadataIntent, { kind: 'split' }>,
  alive: ReadonlySet<string>,
  zones: readonly string[],
): IntentPlan {
  if (intent.kind === 'lead') return planLead(nodes, intent);
  const { add, remove } = intent;
  if (new Set([...nodes, ...add].map(({ nodeId }) => nodeId)).size > METADATA_NODES_MAX)
    refuse(`a cluster can have ${METADATA_NODES_MAX} metadata nodes; remove an index host first`);
  const hosts = nodes.filter(isIndexHost);
  const hostOf = (name: string) => hosts.find(({ nodeId }) => nodeId === name);
  if (intent.hosts !== undefined || remove.some(hostOf)) {
    return planHostChange(nodes, intent, zones);
  }
  const voters = nodes.filter((node) => !isIndexHost(node));
  const plan = planChange(voters, intent, alive, zones);
  const promote = (node: MetadataNodeEntry): MetadataNodeEntry => {
    const host = hostOf(node.nodeId);
    if (host?.state === 'draining') refuse(`${host.nodeId} is leaving`);
    return host === undefined ? node : { ...host, state: 'joining' };
  };
  return { ...plan, put: plan.put.map(promote) };
}

/**
 * Refuses to remove an index-only host while one of its groups has no leader to move the replica.
 *
 * @param led the Raft groups whose leader responds now
 * @throws StoreError INVALID_ARGUMENT (`reason`)
 */
export function requireLeaders(
  nodes: readonly MetadataNodeEntry[],
  remove: readonly string[],
  led: readonly { readonly group: string }[],
): void {
  for (const { nodeId, groups = [] } of nodes.filter(isIndexHost)) {
    const stopped = groups.find((name) => !led.some(({ group }) => group === name));
    if (stopped === undefined || !remove.includes(nodeId)) continue;
    refuse(
      `${stopped} has no leader, so it cannot leave ${nodeId}; start its hosts, or see "Groups on several servers" in docs/operations/recovery.md`,
    );
  }
}

/**
 * Plans adding or removing nodes that vote only in the Raft groups of the object index. It needs no
 * quorum check, because each of those groups changes its members only when that is safe.
 */
function planHostChange(
  nodes: readonly MetadataNodeEntry[],
  { add, remove }: Extract<MetadataIntent, { kind: 'change' }>,
  zones: readonly string[],
): IntentPlan {
  // Adding a node that is still being drained cancels its removal.
  const drainingOf = (name: string) =>
    nodes.find(({ nodeId, state }) => nodeId === name && state === 'draining');
  requireNames(
    nodes,
    add.filter(({ nodeId }) => drainingOf(nodeId) === undefined),
    remove,
    zones,
  );
  const leaving = nodes.filter(({ nodeId }) => remove.includes(nodeId));
  if (!leaving.every(isIndexHost)) refuse('change voters and index hosts in separate commands');
  return {
    put: [
      ...add.map((address) => ({
        ...(drainingOf(address.nodeId) ?? newNode(address)),
        state: 'host' as const,
        groups: [],
      })),
      ...leaving.map((node) => ({ ...node, state: 'draining' as const })),
    ],
    remove: [],
    lines: [
      ...add.map(
        ({ nodeId, zone }) => `${nodeId} takes its share of the index groups in zone ${zone}`,
      ),
      ...leaving.map(
        ({ nodeId, zone }) => `${nodeId} gives its index groups to other nodes of zone ${zone}`,
      ),
    ],
  };
}

function newNode({ nodeId, zone, host, port }: MetadataNodeAddress): MetadataNodeEntry {
  return { nodeId, zone, host, port, incarnation: null, state: 'joining', mayLead: true };
}

function planLead(
  nodes: readonly MetadataNodeEntry[],
  { nodeId, zone, mayLead }: Extract<MetadataIntent, { kind: 'lead' }>,
): IntentPlan {
  const isMeant = (node: MetadataNodeEntry): boolean =>
    node.nodeId === nodeId || node.zone === zone;
  const meant = nodes.filter(isMeant);
  if (meant.length === 0) refuse('no metadata node has this name or is in this zone');
  const isAnyLeft = nodes.some(
    (node) => !isIndexHost(node) && (isMeant(node) ? mayLead : node.mayLead),
  );
  if (!isAnyLeft) refuse('no metadata node could lead any more');
  const put = meant.map((node) => ({ ...node, mayLead }));
  const lines = meant.map((node) =>
    mayLead ? `${node.nodeId} may lead again` : `the leaders on ${node.nodeId} move to other nodes`,
  );
  return { put, remove: [], lines };
}

function planChange(
  nodes: readonly MetadataNodeEntry[],
  { add, remove }: Extract<MetadataIntent, { kind: 'change' }>,
  alive: ReadonlySet<string>,
  zones: readonly string[],
): IntentPlan {
  const busy = nodes.find(({ state }) => state !== 'voter');
  if (isUnderWay(nodes, add, remove))
    return { put: [], remove: [], lines: ['this change is already in progress'] };
  if (busy !== undefined) {
    if (isTakenBack(nodes, add.length, remove)) return planCancel(nodes, remove);
    // During another change, allow only one-for-one replacements, to get rid of a stuck node.
    if (add.length !== remove.length) {
      refuse(`a change is in progress: ${busy.nodeId} is ${busy.state}`);
    }
  }
  requireNames(nodes, add, remove, zones);
  const decided = nodes.filter(({ state }) => state !== 'leaving');
  const leaving = decided.filter(({ nodeId }) => remove.includes(nodeId));
  const staying = decided.filter(({ nodeId }) => !remove.includes(nodeId));
  const joining = add.map(newNode);
  const after = [...staying, ...joining];
  requireQuorums(nodes, after, alive);
  requireSpread(decided, after, zones);
  return {
    put: [...joining, ...leaving.filter(isKnown).map(leave)],
    remove: leaving.filter((node) => !isKnown(node)).map(({ nodeId }) => nodeId),
    lines: [
      ...joining.map(
        ({ nodeId, zone }) => `${nodeId} in zone ${zone} receives all logs and then votes`,
      ),
      ...leaving.map(leavingLine),
      `the cluster changes from ${decided.length} to ${counted(after.length, 'voter')}; ` +
        tolerance(after),
    ],
  };
}

/** False for a joining node that has never registered (no `incarnation`) and so is not in Raft. */
function isKnown({ state, incarnation }: MetadataNodeEntry): boolean {
  return state !== 'joining' || incarnation !== null;
}

function leave(node: MetadataNodeEntry): MetadataNodeEntry {
  return { ...node, state: 'leaving' };
}

function leavingLine({ nodeId, zone, state }: MetadataNodeEntry): string {
  return state === 'joining'
    ? `${nodeId} no longer joins`
    : `${nodeId} in zone ${zone} stops voting`;
}

function requireNames(
  nodes: readonly MetadataNodeEntry[],
  add: readonly MetadataNodeAddress[],
  remove: readonly string[],
  zones: readonly string[],
): void {
  for (const nodeId of remove) {
    const node = nodes.find((each) => each.nodeId === nodeId);
    if (node === undefined) refuse(`${nodeId} is not a metadata node`);
    if (node.state === 'leaving') refuse(`${nodeId} is already leaving`);
  }
  for (const { nodeId, zone } of add) {
    const isTaken = nodes.some((node) => node.nodeId === nodeId);
    if (isTaken) refuse(`a metadata node already has the name ${nodeId}; choose a new name`);
    if (!zones.includes(zone)) refuse(`there is no zone ${zone}`);
  }
}

/** True if this change is already in progress, as when an operator retries the request. */
function isUnderWay(
  nodes: readonly MetadataNodeEntry[],
  add: readonly MetadataNodeAddress[],
  remove: readonly string[],
): boolean {
  const changing = nodes.filter(({ state }) => state !== 'voter');
  const isAdded = ({ nodeId, zone, host, port, state }: MetadataNodeEntry): boolean =>
    state === 'joining' &&
    add.some(
      (each) =>
        each.nodeId === nodeId && each.zone === zone && each.host === host && each.port === port,
    );
  return (
    changing.length > 0 &&
    changing.length === add.length + remove.length &&
    changing.every((node) =>
      node.state === 'leaving' ? remove.includes(node.nodeId) : isAdded(node),
    )
  );
}

/** True if the request removes exactly the joining nodes, which cancels the pending change. */
function isTakenBack(
  nodes: readonly MetadataNodeEntry[],
  addCount: number,
  remove: readonly string[],
): boolean {
  const joining = nodes.filter(({ state }) => state === 'joining');
  return (
    addCount === 0 &&
    joining.length > 0 &&
    remove.length === joining.length &&
    joining.every(({ nodeId }) => remove.includes(nodeId))
  );
}

/**
 * Cancels a membership change: joining nodes are removed, and leaving nodes stay. A Raft group that
 * has already dropped a leaving node takes it back as a learner first, as it has missed entries.
 */
function planCancel(nodes: readonly MetadataNodeEntry[], remove: readonly string[]): IntentPlan {
  const joining = nodes.filter(({ state }) => state === 'joining');
  const back = nodes
    .filter(({ state }) => state === 'leaving')
    .map((node) => ({ ...node, state: 'voter' as const }));
  return {
    put: [...back, ...joining.filter(isKnown).map(leave)],
    remove: joining.filter((node) => !isKnown(node)).map(({ nodeId }) => nodeId),
    lines: [
      ...remove.map((nodeId) => `${nodeId} no longer joins`),
      ...back.map(({ nodeId }) => `${nodeId} remains a voter`),
    ],
  };
}

/**
 * Checks that a majority of both the old and the new voters is alive, as joint consensus requires.
 * A joining node counts as alive, because the change waits for it. A dead node that is already
 * leaving is not counted as a voter. That is safe, as each Raft leader rechecks its own quorum.
 */
function requireQuorums(
  before: readonly MetadataNodeEntry[],
  after: readonly MetadataNodeEntry[],
  alive: ReadonlySet<string>,
): void {
  if (after.length === 0) refuse('no voter would remain');
  const voters = before.filter(
    ({ nodeId, state }) => state === 'voter' || (state === 'leaving' && alive.has(nodeId)),
  );
  const aliveCount = voters.filter(({ nodeId }) => alive.has(nodeId)).length;
  if (aliveCount <= voters.length / 2) refuse('no majority of the voters is reachable');
  const left = after.filter(({ nodeId, state }) => alive.has(nodeId) || state === 'joining').length;
  if (left <= after.length / 2) {
    refuse(`the quorum would be lost: only ${left} of ${after.length} voters would be up`);
  }
}

function requireSpread(
  before: readonly MetadataNodeEntry[],
  after: readonly MetadataNodeEntry[],
  zones: readonly string[],
): void {
  if (zones.length < 2) return;
  const [zone, share] = fullestZone(after);
  const isWorse = share > 1 / 2 && share > fullestZone(before)[1];
  if (isWorse) refuse(`zone ${zone} would hold a majority of the voters`);
}

function fullestZone(nodes: readonly MetadataNodeEntry[]): [zone: string, share: number] {
  const counts = [...countEach(nodes.map(({ zone }) => zone))];
  const [fullest] = counts.sort(([, a], [, b]) => b - a);
  return fullest === undefined ? ['', 0] : [fullest[0], fullest[1] / nodes.length];
}

function tolerance(voters: readonly MetadataNodeEntry[]): string {
  const count = Math.floor((voters.length - 1) / 2);
  const even = voters.length % 2 === 0 ? `, as with ${counted(voters.length - 1, 'voter')}` : '';
  return `it can survive the loss of ${counted(count, 'voter')}${even}`;
}

function refuse(reason: string): never {
  throw new StoreError('INVALID_ARGUMENT', { reason });
}
