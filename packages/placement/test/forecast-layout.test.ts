import { forecastAvailability } from '../src/loss/availability-model';
import { forecastInOneZone, forecastLayout, layoutProblem } from '../src/index';
import type { Hardware, OperatingConditions } from '../src/index';

const HARDWARE: Hardware = {
  zones: 3,
  nodesPerZone: 3,
  disksPerNode: 2,
  diskBytes: 8e12,
  fill: 0.5,
  voters: 3,
};

const CONDITIONS: OperatingConditions = {
  diskAfr: 0.02,
  nodeLossesPerYear: 0.01,
  nodeOutagesPerYear: 12,
  nodeOutageHours: 0.25,
  zoneLossesPerYear: 0.001,
  zoneOutagesPerYear: 0.5,
  zoneOutageHours: 4,
  lostInOutage: 0.01,
  badPagesPerTerabyteYear: 1,
  scrubDays: 14,
  repairBytesPerSecond: 1e8,
  replaceHours: 24,
  zoneReplaceHours: 168,
  detectHours: 1,
  objectBytes: 1e8,
  groups: null,
};

const profile = (k: number, m: number): { readonly k: number; readonly m: number } => ({ k, m });

describe('layoutProblem', () => {
  it.each([
    [profile(4, 2), {}, null],
    [profile(6, 2), {}, { kind: 'too-many-in-zone', shards: 3, parity: 2 }],
    [profile(16, 8), {}, { kind: 'too-few-disks', disks: 18, needed: 24 }],
    [profile(4, 2), { zones: 1 }, null],
    [profile(4, 2), { zones: 2 }, { kind: 'too-many-in-zone', shards: 3, parity: 2 }],
  ])('%o on %o', (wanted, change, problem) => {
    expect(layoutProblem(wanted, { ...HARDWARE, ...change })).toEqual(problem);
  });
});

describe('forecastLayout', () => {
  it('shows what zone loss costs, and what most losses are', () => {
    const small = forecastLayout(profile(4, 2), HARDWARE, CONDITIONS);
    const large = forecastLayout(profile(5, 4), HARDWARE, CONDITIONS);
    expect(small.survives).toBe('any one zone, or any two nodes');
    expect(large.survives).toBe('any one zone and one more node, or any four nodes');
    expect(large.durability.nines).toBeGreaterThan(small.durability.nines + 1);
    for (const { durability } of [small, large]) {
      expect(durability.ninesWithoutZoneLoss).toBeGreaterThan(durability.nines);
      expect(durability.dominatingCause).toBe('zone loss');
      expect(durability.dominatingShare).toBeGreaterThan(0.9);
      const total = durability.causes.reduce((sum, { lossPerYear }) => sum + lossPerYear, 0);
      expect(total / durability.lossPerYear).toBeCloseTo(1, 3);
    }
  });

  it('loses something more often the more groups there are, an object no more often', () => {
    const noRot = { ...CONDITIONS, badPagesPerTerabyteYear: 0 };
    const few = forecastLayout(profile(4, 2), HARDWARE, { ...noRot, groups: 10 });
    const many = forecastLayout(profile(4, 2), HARDWARE, { ...noRot, groups: 1000 });
    expect(many.durability.lossPerYear).toBe(few.durability.lossPerYear);
    expect(many.durability.anyLossPerYear).toBeGreaterThan(10 * few.durability.anyLossPerYear);
  });

  it('waits for a new disk where the zone has no other', () => {
    const tight = { ...HARDWARE, nodesPerZone: 2, disksPerNode: 1 };
    const forecast = forecastLayout(profile(4, 2), tight, CONDITIONS);
    const large = forecastLayout(profile(4, 2), HARDWARE, CONDITIONS);
    expect([forecast.isSelfHealing, large.isSelfHealing]).toEqual([false, true]);
    const copyHours = (8e12 * 0.5) / 1e8 / 3_600;
    expect(forecast.repairHours.disk).toBeCloseTo(1 + 24 + copyHours, 6);
    expect(large.repairHours.disk).toBeCloseTo(1 + copyHours, 6);
    expect(large.repairHours.node).toBeCloseTo(1 + 24 + 2 * copyHours, 6);
    expect(large.repairHours.zone).toBeCloseTo(1 + 168 + 6 * copyHours, 6);
  });

  it.each([
    // Partial sums at 4+2: two instead of three.
    [profile(4, 2), 3, { write: 1, read: 2 / 3, rebuild: 3, rebuildWithPartialSums: 2 }],
    [profile(5, 4), 3, { write: 1.2, read: 2 / 3, rebuild: 3, rebuildWithPartialSums: 1 }],
    [profile(1, 2), 3, { write: 2, read: 0, rebuild: 1, rebuildWithPartialSums: 1 }],
    [profile(1, 2), 5, { write: 2.4, read: 0.4, rebuild: 1, rebuildWithPartialSums: 1 }],
    [profile(4, 2), 1, { write: 0, read: 0, rebuild: 0, rebuildWithPartialSums: 0 }],
  ])('%o on %d zones moves between them', (wanted, zones, traffic) => {
    const { crossZone } = forecastLayout(wanted, { ...HARDWARE, zones }, CONDITIONS);
    for (const [name, value] of Object.entries(traffic)) {
      expect(crossZone[name as keyof typeof traffic]).toBeCloseTo(value, 9);
    }
  });
});

describe('forecastInOneZone', () => {
  const forecast = forecastInOneZone(profile(2, 1), HARDWARE, CONDITIONS);

  it('is lost with its zone, and else what the same is in a cluster of that zone alone', () => {
    const alone = forecastLayout(profile(2, 1), { ...HARDWARE, zones: 1 }, CONDITIONS);
    expect([forecast.isOneZone, alone.isOneZone]).toEqual([true, false]);
    expect(forecast.shardsPerZone).toEqual([3, 0, 0]);
    expect(forecast.survives).toBe('any one node');
    expect(forecast.repairHours).toEqual({ ...alone.repairHours, zone: null });
    const { lossPerYear, lossPerYearWithoutZoneLoss } = forecast.durability;
    expect(lossPerYear).toBe(alone.durability.lossPerYear);
    expect(lossPerYear).toBeCloseTo(0.001 + lossPerYearWithoutZoneLoss, 5);
    const usable = forecastLayout(profile(4, 2), HARDWARE, CONDITIONS).usableBytes;
    expect(forecast.usableBytes).toBe(usable);
  });

  it('counts the loss of a zone once for all of its groups, those of other causes each', () => {
    const calm = { diskAfr: 1e-9, nodeLossesPerYear: 0, lostInOutage: 0 };
    const onlyZones = { ...CONDITIONS, ...calm, badPagesPerTerabyteYear: 0 };
    const { durability } = forecastInOneZone(profile(2, 1), HARDWARE, onlyZones);
    expect(durability.anyLossPerYear / -Math.expm1(-3 * 0.001)).toBeCloseTo(1, 6);
    expect(durability.groups).toBe(12);
    const many = { ...HARDWARE, disksPerNode: 8 };
    expect(forecastInOneZone(profile(2, 1), many, CONDITIONS).durability.groups).toBe(48);
    const one = forecastLayout(profile(2, 1), { ...HARDWARE, zones: 1 }, onlyZones);
    expect(one.durability.anyLossPerYear / -Math.expm1(-0.001)).toBeCloseTo(1, 6);
  });

  it('is written without bytes between zones, and read from wherever the reader is', () => {
    for (const wanted of [profile(2, 1), profile(1, 2)]) {
      expect(forecastInOneZone(wanted, HARDWARE, CONDITIONS).crossZone).toEqual({
        write: 0,
        read: 1 - 1 / 3,
        rebuild: 0,
        rebuildWithPartialSums: 0,
        rebuildBytesPerYear: 0,
      });
    }
  });
});

describe('forecastAvailability', () => {
  const layout = {
    profile: profile(1, 1),
    shardsPerZone: [1, 1],
    shardsPerNode: 1,
    nodesPerZone: 1,
    disksPerNode: 1,
    votersPerZone: [3, 0],
  };
  const none = {
    nodeDown: 0,
    zoneDown: 0,
    diskDown: 0,
    zoneOutagesPerYear: 0,
    readFailoverSeconds: 5,
    writeFailoverSeconds: 10,
  };

  it('takes metadata and data down together with their zone', () => {
    const { readsDown, writesDown } = forecastAvailability(layout, { ...none, zoneDown: 0.1 });
    // All voters are in the first zone; reads need it, writes need both.
    expect(readsDown).toBeCloseTo(0.1, 12);
    expect(writesDown).toBeCloseTo(1 - 0.9 * 0.9, 12);
  });

  it('is what counting every combination of nodes gives', () => {
    const spread = { ...layout, shardsPerZone: [1, 1, 1], votersPerZone: [1, 1, 1] };
    const p = 0.01;
    const { readsDown, strictWritesDown } = forecastAvailability(
      { ...spread, profile: profile(1, 2) },
      { ...none, nodeDown: p },
    );
    const noMajority = 3 * p * p * (1 - p) + p ** 3;
    const noCopy = p ** 3;
    expect(readsDown / (noMajority + noCopy - noMajority * noCopy)).toBeCloseTo(1, 9);
    expect(strictWritesDown).toBeCloseTo(1 - (1 - p) ** 3 * (1 - noMajority), 12);
  });

  it('reads what is all in one zone with that zone alone, and writes it into any', () => {
    const inOneZone = {
      profile: profile(2, 1),
      shardsPerZone: [3, 0, 0],
      shardsPerNode: 1,
      nodesPerZone: 3,
      disksPerNode: 1,
      votersPerZone: [1, 1, 1],
    };
    const z = 0.01;
    const zoneOut = forecastAvailability(inOneZone, { ...none, zoneDown: z });
    const noMajority = 3 * z * z * (1 - z) + z ** 3;
    expect(zoneOut.readsDown).toBeCloseTo(z + (1 - z) * z * z, 12);
    expect(zoneOut.writesDown).toBeCloseTo(noMajority, 12);
    expect(zoneOut.strictWritesDown).toBeCloseTo(noMajority, 12);
  });

  it('writes strictly into one zone while its group fits the live nodes of any', () => {
    const p = 0.1;
    const noMajority = 3 * p * p * (1 - p) + p ** 3;
    const strictly = (k: number, m: number, nodesPerZone: number, disksPerNode: number): number => {
      const all = {
        profile: profile(k, m),
        shardsPerZone: [k + m, 0, 0],
        shardsPerNode: Math.ceil((k + m) / nodesPerZone),
        nodesPerZone,
        disksPerNode,
      };
      const rates = { ...none, nodeDown: p };
      return forecastAvailability({ ...all, votersPerZone: [1, 1, 1] }, rates).strictWritesDown;
    };
    const someNodeOut = 1 - (1 - p) ** 3;
    expect(strictly(2, 1, 3, 4)).toBeCloseTo(1 - (1 - noMajority) * (1 - someNodeOut ** 3), 12);
    expect(strictly(1, 2, 3, 2)).toBeCloseTo(1 - (1 - noMajority) * (1 - noMajority ** 3), 12);
    // In a zone with one node, each disk is its own failure domain.
    expect(strictly(4, 2, 1, 6)).toBeCloseTo(1 - (1 - noMajority) * (1 - p ** 3), 12);
  });

  it('counts the seconds of each failover', () => {
    const { readsDown, writesDown } = forecastAvailability(
      { ...layout, votersPerZone: [1, 1] },
      { ...none, zoneOutagesPerYear: 1 },
    );
    expect(readsDown * 365.25 * 86_400).toBeCloseTo(10, 9);
    expect(writesDown * 365.25 * 86_400).toBeCloseTo(20, 9);
  });
});
