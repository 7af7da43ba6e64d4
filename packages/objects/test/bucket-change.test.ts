import type { ClusterView } from '@azimuth/cluster-client';
import { changeConfiguration, changeVersioning } from '@azimuth/objects';

import type { ObjectContext } from '../src/object-context';
import { BUCKET, ObjectFixture } from './object-fixture';

/** Sets up a cluster view that shows a change only after some watch responses. */
async function lagging(
  responses: number,
): Promise<{ at: ObjectFixture; context: ObjectContext; waits: () => number }> {
  const at = await ObjectFixture.open();
  const before = await at.metadata.view.bucket(BUCKET);
  let waits = 0;
  const view: Partial<ClusterView> = {
    ageMs: () => 0,
    bucket: (name) => (waits < responses ? Promise.resolve(before) : at.metadata.view.bucket(name)),
    waitForChange(timeoutMs) {
      waits += 1;
      return at.advance(timeoutMs);
    },
  };
  const context = { ...at.context, view: view as ClusterView };
  return { at, context, waits: () => waits };
}

describe('a change of a bucket', () => {
  it('returns once this process acts on it', async () => {
    for (const change of [
      async (context: ObjectContext) =>
        changeConfiguration((await context.view.bucket(BUCKET))!, 'accelerate', 'Enabled', context),
      async (context: ObjectContext) =>
        changeVersioning((await context.view.bucket(BUCKET))!, 'enabled', context),
    ]) {
      const { context, waits } = await lagging(3);
      await change(context);
      expect(waits()).toBe(3);
    }
  });

  it('is not waited for without end: it is committed', async () => {
    const { at, context, waits } = await lagging(Infinity);
    const bucket = (await context.view.bucket(BUCKET))!;
    await changeConfiguration(bucket, 'accelerate', 'Enabled', context);
    expect(waits()).toBeLessThan(20);
    const stored = await at.metadata.queryRoot('GetBucket', { name: BUCKET });
    expect(stored?.configurations['accelerate']).toBe('"Enabled"');
  });

  it('that is none asks nobody', async () => {
    const { context, waits } = await lagging(3);
    const bucket = (await context.view.bucket(BUCKET))!;
    await changeConfiguration(bucket, 'accelerate', null, context);
    expect(waits()).toBe(0);
  });

  it('is refused when the bucket was made again in between', async () => {
    const { at, context } = await lagging(0);
    const bucket = (await context.view.bucket(BUCKET))!;
    await at.deleteBucket(BUCKET);
    await at.createBucket(BUCKET);
    await expect(
      changeConfiguration(bucket, 'accelerate', 'Enabled', context),
    ).rejects.toMatchObject({ code: 'NoSuchBucket' });
    await expect(changeVersioning(bucket, 'enabled', context)).rejects.toMatchObject({
      code: 'NoSuchBucket',
    });
  });

  it('R-1: never leaves replication without versions, whichever comes first', async () => {
    const at = await ObjectFixture.open();
    const { context } = at;
    const rules = { role: '', rules: [] };
    await at.setVersioning('enabled');
    const enabled = (await context.view.bucket(BUCKET))!;
    await at.setVersioning('suspended');
    await expect(changeConfiguration(enabled, 'replication', rules, context)).rejects.toMatchObject(
      { code: 'OperationAborted' },
    );
    await at.setVersioning('enabled');
    await changeConfiguration(enabled, 'replication', rules, context);
    await expect(changeVersioning(enabled, 'suspended', context)).rejects.toMatchObject({
      code: 'OperationAborted',
    });
    expect(await context.view.bucket(BUCKET)).toMatchObject({ versioning: 'enabled' });
  });
});
