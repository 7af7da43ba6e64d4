import type { BucketRecord } from '@azimuth/records';

import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { newBucket, openCluster, RootDriver } from '../root-fixture';

const AT = { name: 'photos', bucketId: '00112233445566778899aabbccddeeff' };
const REFUSED = { code: 'INVALID_ARGUMENT' };

function bucketOf(driver: RootDriver): BucketRecord | null {
  return driver.machine.commands.state.get('bucket', AT.name);
}

function put(driver: RootDriver, configuration: string, document: string | null) {
  return driver.run('SetBucketConfiguration', { ...AT, configuration, document });
}

describe('configurations of a bucket', () => {
  it('are put, replaced, removed, and there from the start', async () => {
    const store = new MemoryKeyValueStore();
    const driver = await openCluster(store);
    const configurations = { objectLock: '{"isEnabled":true}' };
    await driver.run('CreateBucket', newBucket({ versioning: 'enabled', configurations }));
    expect(bucketOf(driver)).toMatchObject({ versioning: 'enabled', configurations });
    await put(driver, 'cors', '[1]');
    expect(await put(driver, 'cors', '[2]')).toMatchObject({ ok: true });
    expect(bucketOf(driver)?.configurations).toEqual({ ...configurations, cors: '[2]' });
    const { version } = driver.watch(0);
    await put(driver, 'cors', '[2]');
    expect(driver.watch(version).kind).toBe('unchanged');
    await put(driver, 'objectLock', null);
    await put(driver, 'never-there', null);
    expect(bucketOf(driver)?.configurations).toEqual({ cors: '[2]' });

    const again = await RootDriver.open(store);
    expect(bucketOf(again)).toEqual(bucketOf(driver));
  });

  it('are changed only from the document that was expected, where one is', async () => {
    const driver = await openCluster();
    await driver.run('CreateBucket', newBucket());
    const change = (expected: string | null, document: string | null): Promise<unknown> =>
      driver.run('SetBucketConfiguration', { ...AT, configuration: 'tagging', document, expected });
    const refused = { code: 'PRECONDITION_FAILED' };
    expect(await change('[0]', '[1]')).toMatchObject(refused);
    expect(await change(null, '[1]')).toMatchObject({ ok: true });
    // Sent again, because the reply was lost.
    expect(await change(null, '[1]')).toMatchObject({ ok: true });
    expect(await change(null, '[2]')).toMatchObject(refused);
    expect(await change('[1]', null)).toMatchObject({ ok: true });
    expect(bucketOf(driver)?.configurations).toEqual({});
  });

  it('R-1: can need versions, and then keep them on', async () => {
    const driver = await openCluster();
    await driver.run('CreateBucket', newBucket({ versioning: 'suspended' }));
    const rules = { ...AT, configuration: 'replication', document: '{}' };
    const enabled = { ...AT, versioning: 'enabled' } as const;
    const suspended = { ...AT, versioning: 'suspended', without: ['replication'] } as const;
    const refused = { code: 'PRECONDITION_FAILED' };
    const putRules = (): Promise<unknown> =>
      driver.run('SetBucketConfiguration', { ...rules, versioning: 'enabled' });
    expect(await putRules()).toMatchObject(refused);
    expect(await driver.run('SetBucketVersioning', enabled)).toMatchObject({ ok: true });
    expect(await putRules()).toMatchObject({ ok: true });
    expect(await driver.run('SetBucketVersioning', suspended)).toMatchObject(refused);
    expect(bucketOf(driver)).toMatchObject({ versioning: 'enabled' });
    await put(driver, 'replication', null);
    expect(await driver.run('SetBucketVersioning', suspended)).toMatchObject({ ok: true });
  });

  it('belong to the bucket that was meant, not to one made again under its name', async () => {
    const driver = await openCluster();
    await driver.run('CreateBucket', newBucket());
    const meant = { ...AT, bucketId: 'f'.repeat(32), configuration: 'cors', document: '[]' };
    const missing = { code: 'BUCKET_NOT_FOUND' };
    expect(await driver.run('SetBucketConfiguration', meant)).toMatchObject(missing);
    const other = { ...meant, name: 'other' };
    expect(await driver.run('SetBucketConfiguration', other)).toMatchObject(missing);
  });

  it('have limits, and a refusal changes nothing', async () => {
    const driver = await openCluster();
    await driver.run('CreateBucket', newBucket());
    // A quarter of a mebibyte as UTF-8, a third as many characters.
    const largest = 'é'.repeat(128 * 1024);
    expect(await put(driver, 'policy', largest)).toMatchObject({ ok: true });
    expect(await put(driver, 'policy', `${largest}x`)).toMatchObject(REFUSED);
    for (let number = 1; number < 15; number += 1) await put(driver, `a/${number}`, largest);
    expect(await put(driver, 'too-much', largest)).toMatchObject(REFUSED);
    expect(Object.keys(bucketOf(driver)?.configurations ?? {})).toHaveLength(15);
    expect(await driver.run('CreateBucket', newBucket({ name: 'many' }))).toMatchObject({
      ok: true,
    });
    const names = Array.from({ length: 4_001 }, (_, number) => [`a/${number}`, '{}']);
    const configurations: unknown = Object.fromEntries(names);
    expect(
      await driver.run('CreateBucket', newBucket({ name: 'more', configurations })),
    ).toMatchObject(REFUSED);
  });
});
