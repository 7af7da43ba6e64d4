import type { EventHandler } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { VersionEvent } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { followBucket } from '../src/buckets/follow-bucket';

const EVENT: VersionEvent = {
  position: 7,
  event: 'created',
  key: 'two\nlines',
  versionId: 'null',
  sequence: 12,
  timeMs: 0,
};

type Attempt = (handler: EventHandler) => Promise<number>;

/** Consumers whose calls have these outcomes, one after the other. Each keeps its outcome. */
function consumerOf(...attempts: Attempt[]) {
  return () => {
    let attempt: Attempt | undefined;
    return {
      register: () => Promise.resolve(),
      catchUp: (handler: EventHandler) => (attempt ??= attempts.shift()!)(handler),
    };
  };
}

const deliver: Attempt = async (handler) => {
  await handler.handle([EVENT]);
  return 1;
};

describe('azimuth bucket follow', () => {
  let written: string;
  const options = {
    bucket: 'photos',
    once: true,
    clock: new VirtualClock(),
    report: (changes: object) => {
      for (const change of [changes].flat()) written += `${JSON.stringify(change)}\n`;
      return Promise.resolve();
    },
  };

  beforeEach(() => {
    written = '';
  });

  it('writes a line of JSON for each change', async () => {
    await followBucket(consumerOf(deliver), options);
    expect(written).toBe(
      '{"event":"created","bucket":"photos","key":"two\\nlines","versionId":"null",' +
        '"sequence":12,"time":"1970-01-01T00:00:00.000Z"}\n',
    );
  });

  it('says that changes were lost, so that the reader compares the bucket', async () => {
    const compare: Attempt = async (handler) => {
      await handler.compareAll();
      return 0;
    };
    await followBucket(consumerOf(compare), options);
    expect(written).toBe('{"event":"events-lost","bucket":"photos"}\n');
  });

  it.each(['UNAVAILABLE', 'WRONG_GROUP'] as const)('goes on after %s', async (code) => {
    const clock = new VirtualClock();
    const away: Attempt = () => Promise.reject(new StoreError(code));
    const following = followBucket(consumerOf(away, deliver), { ...options, clock });
    await clock.runUntil(1_000);
    await following;
    expect(written).toContain('"created"');
  });

  it('ends when nobody takes its output, or when its consumer was removed', async () => {
    const closed = Object.assign(new Error('write'), { code: 'EPIPE' });
    const report = (): Promise<void> => Promise.reject(closed);
    const once = false;
    await expect(followBucket(consumerOf(deliver), { ...options, once, report })).rejects.toBe(
      closed,
    );
    const removed: Attempt = () => Promise.reject(new StoreError('NOT_FOUND'));
    await expect(followBucket(consumerOf(removed), { ...options, once })).rejects.toThrow(
      'NOT_FOUND',
    );
  });
});
