import { VirtualClock } from '@azimuth/testkit';

import { bandwidthAt, bandwidthLimiter, parseBandwidthPeriod } from '../src/bandwidth';

const AT = Date.UTC(2026, 11, 24);
const HOUR_MS = 3_600_000;

describe('the bandwidth of replication', () => {
  it.each([
    ['08:00-18:00=1000000', { fromMinute: 480, toMinute: 1_080, bytesPerSecond: 1_000_000 }],
    ['22:30-06:00=1', { fromMinute: 1_350, toMinute: 360, bytesPerSecond: 1 }],
    ['08:00-24:00=1', null],
    ['8:00-9:00=1', null],
    ['08:00-18:00=0', null],
    ['08:00-18:00', null],
  ])('reads the period %s', (text, expected) => {
    expect(parseBandwidthPeriod(text)).toEqual(expected);
  });

  it('depends on the time of day, also over midnight', () => {
    const periods = ['08:00-18:00=10', '22:00-06:00=99'].map((text) => parseBandwidthPeriod(text)!);
    const limits = { bytesPerSecond: 50, periods };
    const found = [0, 5.9, 6, 8, 17.9, 18, 22].map((hour) =>
      bandwidthAt(limits, AT + hour * HOUR_MS),
    );
    expect(found).toEqual([99, 99, 50, 10, 10, 50, 99]);
    expect(bandwidthAt({ bytesPerSecond: null, periods }, AT + 7 * HOUR_MS)).toBeNull();
  });

  it('is shared by all workers of the region', async () => {
    const clock = new VirtualClock();
    const bandwidth = bandwidthLimiter({ bytesPerSecond: 1_000, periods: [] }, clock, () => 2);
    let sent = 0;
    const send = async (): Promise<void> => {
      for (;;) {
        await bandwidth.take({ bytes: 100, operations: 0 });
        sent += 100;
      }
    };
    void send();
    await clock.runUntil(20_000);
    // Half of the limit, and a burst of one second.
    expect(sent).toBeGreaterThanOrEqual(10_000);
    expect(sent).toBeLessThanOrEqual(11_200);
  });

  it('has no limit by default', async () => {
    const bandwidth = bandwidthLimiter(
      { bytesPerSecond: null, periods: [] },
      new VirtualClock(),
      () => 1,
    );
    const cost = { bytes: 1e12, operations: 0 };
    await bandwidth.take(cost);
    await expect(bandwidth.take(cost, { waitMaxMs: 0 })).resolves.toBeUndefined();
  });
});
