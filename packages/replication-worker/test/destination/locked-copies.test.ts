import {
  PutObjectCommand,
  PutObjectLegalHoldCommand,
  PutObjectLockConfigurationCommand,
  PutObjectRetentionCommand,
} from '@aws-sdk/client-s3';
import { systemClock, systemNetwork } from '@azimuth/common';
import { isHeld } from '@azimuth/s3-protocol';

import { allow } from '../../../gateway/test/support/cluster-gateway';
import type { Destination } from '../../src/destination/destination';
import { openDestination } from '../../src/destination/open-destination';
import { ACTIONS, BUCKET, Region } from './region';

const AT = { Bucket: BUCKET, Key: 'key' };
const { signal } = new AbortController();

describe.each(['azimuth', 's3'] as const)(
  'O-25: locks travel to a destination of kind %s',
  (kind) => {
    let one: Region;
    let two: Region;
    let destination: Destination;

    const enableLock = ({ s3 }: Region) =>
      s3.send(
        new PutObjectLockConfigurationCommand({
          Bucket: BUCKET,
          ObjectLockConfiguration: {
            ObjectLockEnabled: 'Enabled',
            Rule: { DefaultRetention: { Mode: 'GOVERNANCE', Days: s3 === one.s3 ? 1 : 9 } },
          },
        }),
      );
    const headIn = async (region: Region) => (await region.version(AT.Key)).head;

    async function copy(): Promise<void> {
      const version = await one.version(AT.Key);
      await destination.putVersion(version.head, one.contentOf(version), signal);
    }

    beforeEach(async () => {
      [one, two] = [await Region.start(), await Region.start()];
      destination = openDestination(await two.target(kind), {
        network: systemNetwork,
        clock: systemClock,
      });
      await enableLock(one);
      await one.s3.send(
        new PutObjectCommand({ ...AT, Body: 'text', ObjectLockLegalHoldStatus: 'ON' }),
      );
    });

    afterEach(async () => {
      destination.close();
      await Promise.all([one.close(), two.close()]);
    });

    it('only if it has Object Lock', async () => {
      await expect(copy()).rejects.toMatchObject({ reason: 'DstBucketObjectLockConfigMissing' });
    });

    it('with extensions and releases, but a retention never gets shorter', async () => {
      await enableLock(two);
      await copy();
      expect((await headIn(two)).retention).toEqual((await headIn(one)).retention);
      expect(isHeld(await headIn(two))).toBe(true);
      await one.s3.send(new PutObjectLegalHoldCommand({ ...AT, LegalHold: { Status: 'OFF' } }));
      for (const year of [2099, 2098]) {
        const Retention = {
          Mode: 'GOVERNANCE',
          RetainUntilDate: new Date(Date.UTC(year)),
        } as const;
        await one.s3.send(
          new PutObjectRetentionCommand({ ...AT, Retention, BypassGovernanceRetention: true }),
        );
        await destination.putAttributes(await headIn(one), signal);
        expect((await headIn(two)).retention?.untilMs).toBe(Date.UTC(2099));
      }
      expect(isHeld(await headIn(two))).toBe(false);
    });

    it('O-32: with an event hold and its release', async () => {
      const retain = (Retention: object) =>
        one.s3.send(new PutObjectRetentionCommand({ ...AT, Retention }));
      await enableLock(two);
      await retain({ Mode: 'GOVERNANCE', EventHold: 'ON', EventHoldDuration: { Years: 2 } });
      await copy();
      expect((await headIn(two)).retention?.eventHold).toMatchObject({
        isOn: true,
        unit: 'Years',
        count: 2,
      });
      await retain({ EventHold: 'OFF' });
      const released = await headIn(one);
      await destination.putAttributes(released, signal);
      const { retention } = await headIn(two);
      expect(retention?.eventHold?.isOn).toBe(false);
      expect(retention?.untilMs).toBeGreaterThanOrEqual(released.retention!.untilMs);
    });

    async function makeStrict(untilMs: number): Promise<boolean> {
      const Retention = { Mode: 'COMPLIANCE', RetainUntilDate: new Date(untilMs) } as const;
      await one.s3.send(
        new PutObjectRetentionCommand({ ...AT, Retention, BypassGovernanceRetention: true }),
      );
      return destination.putAttributes(await headIn(one), signal);
    }

    it.each([3_600_000, 104 * 86_400_000])('with a stricter mode for %i ms', async (periodMs) => {
      await enableLock(two);
      await copy();
      const before = (await headIn(two)).retention!.untilMs;
      const untilMs = Date.now() + periodMs;
      await makeStrict(untilMs);
      const expected = { mode: 'COMPLIANCE', untilMs: Math.max(before, untilMs) };
      expect((await headIn(two)).retention).toEqual(expected);
    });

    it('O-32: with a release that arrives after its period has ended', async () => {
      const Retention = { Mode: 'GOVERNANCE', EventHold: 'ON', EventHoldDuration: { Days: 1 } };
      await enableLock(two);
      await one.s3.send(new PutObjectRetentionCommand({ ...AT, Retention: Retention as object }));
      await copy();
      await one.s3.send(
        new PutObjectRetentionCommand({ ...AT, Retention: { EventHold: 'OFF' } as object }),
      );
      const head = await headIn(one);
      const retention = { ...head.retention!, untilMs: Date.now() - 1 };
      await destination.putAttributes({ ...head, retention }, signal);
      expect((await headIn(two)).retention?.eventHold?.isOn).toBe(false);
    });

    if (kind === 'azimuth') return;

    it.each([
      ['s3:BypassGovernanceRetention', 'DstPutRetentionNotPermitted'],
      ['s3:GetObjectRetention', 'DstPutRetentionNotPermitted'],
      ['s3:GetObjectVersion', 'DstGetObjectNotPermitted'],
    ])('or fail, without %s', async (action, reason) => {
      await enableLock(two);
      await copy();
      await two.permit(allow(ACTIONS.s3.filter((each) => each !== action)));
      await expect(makeStrict(Date.UTC(2099))).rejects.toMatchObject({ reason });
    });
  },
);
