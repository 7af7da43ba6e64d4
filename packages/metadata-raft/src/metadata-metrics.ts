import type { Counters } from '@azimuth/catalog';
import { isListenerConsumer, OUTBOX_KIND_NAMES, SPACE_LEVELS } from '@azimuth/records';
import type { ClockStatus, VolumeStatus } from '@azimuth/records';
import { Gauge, Registry } from 'prom-client';

import type { AnyEndpoint } from './group-endpoint';
import type { MetadataNode, MetadataNodeOptions } from './metadata-node';

const ROLES = ['follower', 'preCandidate', 'candidate', 'leader'] as const;
const PROBLEMS = ['log', 'votes', 'snapshot', 'state', 'replica'] as const;

interface MetricSources extends Pick<MetadataNodeOptions, 'findings' | 'reserve'> {
  /** The running node; null while it is being reopened after a failure. */
  readonly node: MetadataNode | null;
}

interface Reading {
  readonly help: string;
  readonly labelNames?: readonly string[];
  readonly collect: (gauge: Gauge, sources: MetricSources) => void;
}

/** Metrics of a metadata process, read from the running node at each scrape. */
export function createMetadataMetrics(current: () => MetricSources): Registry {
  const registry = new Registry();
  for (const [name, { collect, ...options }] of Object.entries(GAUGES)) {
    new Gauge({
      name,
      ...options,
      registers: [registry],
      collect() {
        this.reset();
        collect(this, current());
      },
    });
  }
  return registry;
}

const GAUGES: Readonly<Record<string, Reading>> = {
  azimuth_raft_term: ofEachGroup('Current term', ({ group }) => group.status().term),
  azimuth_raft_has_leader: ofEachGroup('1 while this node knows a leader', ({ group }) =>
    group.leader() === null ? 0 : 1,
  ),
  azimuth_raft_commit_index: ofEachGroup(
    'Highest log index known to be committed',
    ({ group }) => group.status().commitIndex,
  ),
  azimuth_raft_applied_index: ofEachGroup('Highest log index in the state machine', ({ machine }) =>
    machine.lastApplied(),
  ),
  azimuth_raft_is_damaged: ofEachGroup(
    '1 while the node abstains because its log lost acknowledged entries',
    ({ group }) => (group.status().isDamaged ? 1 : 0),
  ),
  azimuth_raft_is_halted: ofEachGroup(
    '1 while the replica waits at a log entry that it cannot apply',
    ({ group }) => (group.failedEntry() === null ? 0 : 1),
  ),
  azimuth_raft_snapshots: ofEachGroup(
    'Snapshots that this node made since it started',
    ({ group }) => group.snapshotCounts()?.count ?? 0,
  ),
  azimuth_raft_snapshot_seconds: ofEachGroup(
    'Time until these snapshots were durable, summed up',
    ({ group }) => (group.snapshotCounts()?.durationMs ?? 0) / 1_000,
  ),
  azimuth_raft_snapshot_pause_seconds: ofEachGroup(
    'The part of that time in which the group applied no entries',
    ({ group }) => (group.snapshotCounts()?.pauseMs ?? 0) / 1_000,
  ),
  azimuth_raft_snapshot_received_bytes: ofEachGroup(
    'Bytes of snapshots that leaders sent to this node since it started',
    ({ group }) => group.snapshotCounts()?.receivedBytes ?? 0,
  ),
  azimuth_metadata_proposals: ofEachGroup(
    'Commands this node proposed as leader since it started',
    ({ proposals }) => proposals,
  ),
  azimuth_metadata_proposal_seconds: ofEachGroup(
    'Time from proposing a command to its result, summed up',
    ({ proposalMs }) => proposalMs / 1_000,
  ),
  azimuth_clock_skew_seconds: ofClock(
    'Wall clock of this node minus that of the majority',
    ({ skewMs }) => skewMs,
  ),
  azimuth_clock_jump_seconds: ofClock(
    'Jump of the wall clock that is not accepted yet; negative for backwards',
    ({ jump }) => (jump?.isDowntime === false ? jump.offsetMs : 0),
  ),
  azimuth_clock_downtime_seconds: ofClock(
    'Advance of the wall clock during a shutdown that is not accepted yet',
    ({ jump }) => (jump?.isDowntime === true ? jump.offsetMs : 0),
  ),
  azimuth_metadata_volume_capacity_bytes: ofVolume(
    'Size of the volume with log, state and snapshots',
    ({ capacityBytes }) => capacityBytes,
  ),
  azimuth_metadata_volume_free_bytes: ofVolume(
    'Free space on that volume, with the reserve',
    ({ freeBytes }) => freeBytes,
  ),
  azimuth_metadata_volume_needed_bytes: ofVolume(
    'Free space below which this node is low on space',
    ({ neededBytes }) => neededBytes,
  ),
  azimuth_metadata_volume_shortage: ofVolume(
    '0: ample; 1: short, new data is refused; 2: scarce, only deletions work; 3: exhausted',
    ({ room }) => SPACE_LEVELS.indexOf(room),
  ),
  azimuth_raft_role: {
    help: '1 for the role this node has in the group',
    labelNames: ['group', 'role'],
    collect(gauge, { node }) {
      for (const { name, group } of node?.endpoints() ?? []) {
        const { role } = group.status();
        for (const each of ROLES) gauge.set({ group: name, role: each }, each === role ? 1 : 0);
      }
    },
  },
  azimuth_metadata_findings_total: {
    help: 'Corrupt data that this node found since it started',
    labelNames: ['problem'],
    collect(gauge, { findings }) {
      for (const problem of PROBLEMS) gauge.set({ problem }, findings.count(problem));
    },
  },
  azimuth_metadata_replicas_differ: {
    help: '1 while replicas of the group have different states at the same log index',
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const [group, { kind }] of node?.guard.verdicts ?? []) {
        gauge.set({ group }, kind === 'agrees' ? 0 : 1);
      }
    },
  },
  azimuth_metadata_scrubs_completed: {
    help: 'Times that log, votes and snapshots were read against their checksums',
    collect: (gauge, { node }) => gauge.set(node?.guard.scrubsCompleted ?? 0),
  },
  azimuth_metadata_scrub_ended_seconds: {
    help: 'When that last ended, in seconds of Unix time; 0 before the first time',
    collect: (gauge, { node }) => gauge.set((node?.guard.scrubEndedMs ?? 0) / 1_000),
  },
  azimuth_metadata_outbox_entries: {
    help: 'Blobs in the backlog, by kind of work',
    labelNames: ['group', 'kind'],
    collect(gauge, { node }) {
      for (const { name, machine } of node?.indexes.values() ?? []) {
        for (const kind of OUTBOX_KIND_NAMES) {
          gauge.set({ group: name, kind }, machine.counters[`${kind}Entries`]);
        }
      }
    },
  },
  azimuth_metadata_missing_shards: ofCounter(
    'Shards known to be missing and waiting for repair',
    'missingShards',
  ),
  azimuth_metadata_early_deletes: ofCounter(
    'Versions deleted before the minimum duration of their storage class, ever',
    'earlyDeletes',
  ),
  azimuth_metadata_events_waiting: {
    help: 'Changes to versions that a consumer has not handled yet, in all its buckets',
    labelNames: ['group', 'consumer'],
    collect(gauge, { node }) {
      for (const { name, commands } of node?.indexes.values() ?? []) {
        for (const { next, consumers } of commands.state.events.summaries(null, Infinity)) {
          for (const { name: consumer, position } of consumers) {
            // ListenBucketNotification consumers change names, and each would add a time series.
            if (!isListenerConsumer(consumer))
              gauge.inc({ group: name, consumer }, next - position);
          }
        }
      }
    },
  },
  azimuth_metadata_nodes: byState('Storage nodes by state', 'node'),
  azimuth_metadata_disks: byState('Disks by state', 'disk'),
  azimuth_metadata_placement_groups: byState('Placement groups by state', 'group'),
};

function ofEachGroup(help: string, read: (endpoint: AnyEndpoint) => number): Reading {
  return {
    help,
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const each of node?.endpoints() ?? []) gauge.set({ group: each.name }, read(each));
    },
  };
}

function ofCounter(help: string, counter: keyof Counters): Reading {
  return {
    help,
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const { name, machine } of node?.indexes.values() ?? []) {
        gauge.set({ group: name }, machine.counters[counter]);
      }
    },
  };
}

function ofVolume(help: string, read: (volume: VolumeStatus) => number): Reading {
  return { help, collect: (gauge, { reserve }) => gauge.set(read(reserve.status())) };
}

function byState(help: string, kind: 'node' | 'disk' | 'group'): Reading {
  return {
    help,
    labelNames: ['state'],
    collect(gauge, { node }) {
      for (const { state } of node?.root.commands.state.all(kind) ?? []) gauge.inc({ state });
    },
  };
}

function ofClock(help: string, readMs: (status: ClockStatus) => number): Reading {
  return {
    help,
    collect(gauge, { node }) {
      const status = node?.time.status();
      if (status === undefined) gauge.remove();
      else gauge.set(readMs(status) / 1_000);
    },
  };
}
