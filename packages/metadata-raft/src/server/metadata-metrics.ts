import { OUTBOX_KIND_NAMES, VOLUME_ROOMS } from '@azimuth/records';
import type { VolumeStatus } from '@azimuth/records';
import { Gauge, Registry } from 'prom-client';

import type { Counters } from '../state-machine/counters';
import type { AnyEndpoint } from './group-endpoint';
import type { MetadataNode, MetadataNodeOptions } from './metadata-node';

const ROLES = ['follower', 'preCandidate', 'candidate', 'leader'] as const;
const PROBLEMS = ['log', 'votes', 'snapshot', 'state', 'replica'] as const;

interface MetricSources extends Pick<MetadataNodeOptions, 'findings' | 'reserve'> {
  /** Null while the node is opened again. */
  readonly node: MetadataNode | null;
}

interface Reading {
  readonly labelNames?: readonly string[];
  readonly collect: (gauge: Gauge, sources: MetricSources) => void;
}

/** Metrics of a metadata process, read from the running node at each scrape. */
export function createMetadataMetrics(current: () => MetricSources): Registry {
  const registry = new Registry();
  for (const { collect, ...options } of GAUGES) {
    new Gauge({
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

const GAUGES: readonly (Reading & { readonly name: string; readonly help: string })[] = [
  {
    name: 'azimuth_raft_term',
    help: 'Current term',
    ...ofEachGroup(({ group }) => group.status().term),
  },
  {
    name: 'azimuth_raft_has_leader',
    help: '1 while this node knows a leader',
    ...ofEachGroup(({ group }) => (group.leader() === null ? 0 : 1)),
  },
  {
    name: 'azimuth_raft_commit_index',
    help: 'Highest log index known to be committed',
    ...ofEachGroup(({ group }) => group.status().commitIndex),
  },
  {
    name: 'azimuth_raft_applied_index',
    help: 'Highest log index in the state machine',
    ...ofEachGroup(({ machine }) => machine.lastApplied()),
  },
  {
    name: 'azimuth_raft_is_damaged',
    help: '1 while the node abstains because its log lost acknowledged entries',
    ...ofEachGroup(({ group }) => (group.status().isDamaged ? 1 : 0)),
  },
  {
    name: 'azimuth_raft_is_halted',
    help: '1 while the replica waits at a log entry that it cannot apply',
    ...ofEachGroup(({ group }) => (group.failedEntry() === null ? 0 : 1)),
  },
  {
    name: 'azimuth_metadata_proposals',
    help: 'Commands this node proposed as leader since it started',
    ...ofEachGroup(({ proposals }) => proposals),
  },
  {
    name: 'azimuth_metadata_proposal_seconds',
    help: 'Time from proposing a command to its answer, summed up',
    ...ofEachGroup(({ proposalMs }) => proposalMs / 1_000),
  },
  {
    name: 'azimuth_metadata_volume_capacity_bytes',
    help: 'Size of the volume with log, state and snapshots',
    ...ofVolume(({ capacityBytes }) => capacityBytes),
  },
  {
    name: 'azimuth_metadata_volume_free_bytes',
    help: 'Free space on that volume, with the reserve',
    ...ofVolume(({ freeBytes }) => freeBytes),
  },
  {
    name: 'azimuth_metadata_volume_needed_bytes',
    help: 'Free space below which this node is short of room',
    ...ofVolume(({ neededBytes }) => neededBytes),
  },
  {
    name: 'azimuth_metadata_volume_shortage',
    help: '0: ample; 1: short, new data is refused; 2: scarce, only deletions work; 3: exhausted',
    ...ofVolume(({ room }) => VOLUME_ROOMS.indexOf(room)),
  },
  {
    name: 'azimuth_raft_role',
    help: '1 for the role this node has in the group',
    labelNames: ['group', 'role'],
    collect(gauge, { node }) {
      for (const { name, group } of node?.endpoints() ?? []) {
        const { role } = group.status();
        for (const each of ROLES) gauge.set({ group: name, role: each }, each === role ? 1 : 0);
      }
    },
  },
  {
    name: 'azimuth_metadata_findings_total',
    help: 'Damaged data that this node found since it started',
    labelNames: ['problem'],
    collect(gauge, { findings }) {
      for (const problem of PROBLEMS) gauge.set({ problem }, findings.count(problem));
    },
  },
  {
    name: 'azimuth_metadata_replicas_differ',
    help: '1 while replicas of the group have different states at the same log index',
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const [group, { kind }] of node?.guard.verdicts ?? []) {
        gauge.set({ group }, kind === 'agrees' ? 0 : 1);
      }
    },
  },
  {
    name: 'azimuth_metadata_scrubs_completed',
    help: 'Times that log, votes and snapshots were read against their checksums',
    collect: (gauge, { node }) => gauge.set(node?.guard.scrubsCompleted ?? 0),
  },
  {
    name: 'azimuth_metadata_scrub_ended_seconds',
    help: 'When that last ended, in seconds of Unix time; 0 before the first time',
    collect: (gauge, { node }) => gauge.set((node?.guard.scrubEndedMs ?? 0) / 1_000),
  },
  {
    name: 'azimuth_metadata_outbox_entries',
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
  {
    name: 'azimuth_metadata_missing_shards',
    help: 'Shards known to be missing and waiting for repair',
    ...ofCounter('missingShards'),
  },
  {
    name: 'azimuth_metadata_early_deletes',
    help: 'Versions deleted before the minimum duration of their storage class, ever',
    ...ofCounter('earlyDeletes'),
  },
  {
    name: 'azimuth_metadata_events_waiting',
    help: 'Changes to versions that a consumer has not handled yet, in all its buckets',
    labelNames: ['group', 'consumer'],
    collect(gauge, { node }) {
      for (const { name, commands } of node?.indexes.values() ?? []) {
        for (const { next, consumers } of commands.state.events.summaries(null, Infinity)) {
          for (const { name: consumer, position } of consumers) {
            gauge.inc({ group: name, consumer }, next - position);
          }
        }
      }
    },
  },
  { name: 'azimuth_metadata_nodes', help: 'Storage nodes by state', ...byState('node') },
  { name: 'azimuth_metadata_disks', help: 'Disks by state', ...byState('disk') },
  {
    name: 'azimuth_metadata_placement_groups',
    help: 'Placement groups by state',
    ...byState('group'),
  },
];

function ofEachGroup(read: (endpoint: AnyEndpoint) => number): Reading {
  return {
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const each of node?.endpoints() ?? []) gauge.set({ group: each.name }, read(each));
    },
  };
}

function ofCounter(counter: keyof Counters): Reading {
  return {
    labelNames: ['group'],
    collect(gauge, { node }) {
      for (const { name, machine } of node?.indexes.values() ?? []) {
        gauge.set({ group: name }, machine.counters[counter]);
      }
    },
  };
}

function ofVolume(read: (volume: VolumeStatus) => number): Reading {
  return { collect: (gauge, { reserve }) => gauge.set(read(reserve.status())) };
}

function byState(kind: 'node' | 'disk' | 'group'): Reading {
  return {
    labelNames: ['state'],
    collect(gauge, { node }) {
      for (const { state } of node?.root.commands.state.all(kind) ?? []) gauge.inc({ state });
    },
  };
}
