import type { Backlog, RecoveryPoint } from '@azimuth/admin';
import { StoreError, systemClock } from '@azimuth/common';
import type { RegionState } from '@azimuth/placement';

import { failOver, switchOver } from '../../admin/src/regions/region-switch';
import type { RegionAccess } from '../../admin/src/regions/region-switch';
import { renderRegions, renderSwitch } from '../src/output/region-text';

const NOW_MS = Date.UTC(2026, 11, 24);
const NOTHING: Backlog = {
  versions: 0,
  bytes: 0,
  sinceMs: null,
  failedVersions: 0,
  bucketsWithoutCopy: [],
};

function late(versions: number, ageMs: number): Backlog {
  return { ...NOTHING, versions, bytes: 10 * versions, sinceMs: NOW_MS - ageMs };
}

/** Every region mode change and backlog query, in order. */
let story: string[];

class FakeRegion implements RegionAccess {
  readonly name: string;
  readonly replicas: RecoveryPoint[] = [];
  mode: RegionState['mode'];
  isOut = false;
  /** The results of successive backlog queries. The last one repeats. */
  backlogs: readonly Backlog[] = [NOTHING];

  constructor(name: string, mode: RegionState['mode']) {
    this.name = name;
    this.mode = mode;
  }

  state(): Promise<RegionState | null> {
    return Promise.resolve(this.isOut ? null : { mode: this.mode, epoch: 1, changedMs: NOW_MS });
  }

  setMode(mode: RegionState['mode']): Promise<void> {
    if (this.isOut) return Promise.reject(new StoreError('UNAVAILABLE'));
    if (this.mode !== mode) story.push(`${this.name} ${mode}`);
    this.mode = mode;
    return Promise.resolve();
  }

  backlog(): Promise<Backlog> {
    const [next = NOTHING, ...rest] = this.backlogs;
    if (rest.length > 0) this.backlogs = rest;
    story.push(`${this.name} waits with ${next.versions}`);
    return Promise.resolve(next);
  }

  recoveryPoints(): Promise<readonly RecoveryPoint[]> {
    return Promise.resolve(this.replicas);
  }
}

function tools() {
  let nowMs = 0;
  const clock = {
    ...systemClock,
    wallMs: () => NOW_MS,
    monotonicMs: () => nowMs,
    schedule: () => () => undefined,
    sleep: (ms: number) => {
      nowMs += ms;
      return Promise.resolve();
    },
  };
  return { clock, report: () => Promise.resolve() };
}

let east: FakeRegion;
let west: FakeRegion;

beforeEach(() => {
  story = [];
  [east, west] = [new FakeRegion('east', 'active'), new FakeRegion('west', 'passive')];
});

describe('azimuth region failover', () => {
  it('fences the old region before the new one takes writes, and tells what is missing', async () => {
    east.backlogs = [late(3, 60_000)];
    const report = await failOver([east, west], 'west');
    expect(story).toEqual(['east passive', 'east waits with 3', 'west active']);
    expect(renderSwitch(report)).toEqual([
      'west takes the writes now',
      'east takes only copies',
      'east to west: 3 versions (30 B) not arrived, the oldest since 2026-12-23T23:59:00.000Z',
    ]);
  });

  it('goes on without a region that is out, and tells how far its copies had come', async () => {
    east.isOut = true;
    west.replicas.push(
      { bucket: 'photos', from: 'east', completeMs: NOW_MS },
      { bucket: 'new', from: 'east', completeMs: 0 },
    );
    const lines = renderSwitch(await failOver([east, west], 'west')).join('\n');
    expect(story).toEqual(['west active']);
    expect(lines).toContain('east does not respond');
    expect(lines).toContain('photos  east  2026-12-24T00:00:00.000Z');
    expect(lines).toContain('new     east  unknown');
  });

  it('warns when it knows no region to fence', async () => {
    expect(renderSwitch(await failOver([west], 'west'))[1]).toContain('no other region');
  });

  it('says so when the new region fails after the old one was fenced', async () => {
    west.setMode = () => Promise.reject(new StoreError('UNAVAILABLE'));
    await expect(failOver([east, west], 'west')).rejects.toThrow('no region takes writes');
  });

  it('changes nothing when the new region is out or unknown', async () => {
    west.isOut = true;
    await expect(failOver([east, west], 'west')).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    await expect(failOver([east, west], 'north')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(story).toEqual([]);
  });
});

describe('azimuth region failback, and failover --drain', () => {
  it('stops the writes only for the last copies', async () => {
    east.backlogs = [late(900, 60_000), late(5, 2_000), late(2, 1_000), NOTHING];
    await switchOver([east, west], { to: 'west', timeLimitMs: 60_000 }, tools());
    expect(story).toEqual([
      ...['east waits with 900', 'east waits with 5', 'east passive'],
      ...['east waits with 2', 'east waits with 0', 'west active'],
    ]);
  });

  it('first fences a region that came back and takes writes again', async () => {
    west.mode = 'active';
    await switchOver([east, west], { to: 'west', timeLimitMs: 60_000 }, tools());
    expect(story.filter((line) => !line.includes('waits'))).toEqual([
      ...['west passive', 'east passive', 'west active'],
    ]);
  });

  it('lets the old region go on when the last copies do not arrive', async () => {
    east.backlogs = [late(1, 1_000)];
    const change = switchOver([east, west], { to: 'west', timeLimitMs: 3_000 }, tools());
    await expect(change).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect([east.mode, west.mode]).toEqual(['active', 'passive']);
  });

  it.each([
    ['before the last copies arrive', late(1, 1_000), 'active', 'TIMEOUT'],
    ['when it is to take writes', NOTHING, 'passive', 'no region takes writes'],
  ])('loses the new region %s', async (_, backlog, eastMode, error) => {
    east.backlog = () => {
      west.isOut = true;
      return Promise.resolve(backlog);
    };
    const change = switchOver([east, west], { to: 'west', timeLimitMs: 3_000 }, tools());
    await expect(change).rejects.toThrow(error);
    expect(east.mode).toBe(eastMode);
  });

  it('needs all regions: nothing may be missing', async () => {
    east.isOut = true;
    const change = switchOver([east, west], { to: 'west', timeLimitMs: 3_000 }, tools());
    await expect(change).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    expect(story).toEqual([]);
  });
});

describe('azimuth region status', () => {
  const active = { mode: 'active', epoch: 0, changedMs: 0 } as const;
  const passive = { mode: 'passive', epoch: 1, changedMs: NOW_MS } as const;

  it('shows what does not arrive by itself', () => {
    const backlog = { ...NOTHING, failedVersions: 1, bucketsWithoutCopy: ['logs'] };
    const statuses = [
      { name: 'east', state: active, backlogs: [{ to: 'west', backlog }] },
      { name: 'west', state: passive, backlogs: [] },
    ];
    expect(renderRegions(statuses)).toEqual([
      'REGION  MODE     SINCE',
      'east    active',
      'west    passive  2026-12-24T00:00:00.000Z',
      'east to west: nothing is waiting to be copied',
      '  1 copy failed: see `azimuth replication status`',
      '  no rule copies these buckets: logs',
    ]);
  });

  it('warns when two regions take writes, and when none does', () => {
    const of = (...states: (RegionState | null)[]) =>
      renderRegions(states.map((state, i) => ({ name: String(i), state, backlogs: [] }))).at(-1);
    expect(of(active, active)).toBe('2 regions take writes');
    expect(of(passive, passive)).toContain('no region takes writes');
    expect(of(passive, null)).toContain('no response');
  });
});
