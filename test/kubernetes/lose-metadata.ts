/** Tests the procedures under "On Kubernetes" in docs/operations/recovery.md. */
import { equal } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { azimuth, call, kubectl, statusOf, until, ZONES } from './release';
import type { Release } from './release';

/** Object sizes that are stored inline, replicated and erasure-coded. */
const SIZES = [1_000, 50_000, 300_000];
const OTHERS = ZONES.slice(1);

export function recoverMetadata(release: Release): Promise<string> {
  return keepingObjects(release, async () => {
    await loseDataVolumes(OTHERS);
    await rescue('zone-a', 'metadata recover --yes');
  });
}

export function restoreMetadata(release: Release): Promise<string> {
  return keepingObjects(release, async () => {
    await azimuth('backup create');
    await loseDataVolumes(ZONES);
    await rescue('zone-a', 'backup restore --yes');
  });
}

/** Checks that objects survive `goBack`, which leaves zone-a as sole voter and wipes the rest. */
async function keepingObjects(release: Release, goBack: () => Promise<void>): Promise<string> {
  const send = (request: object) =>
    call<{ status: number; body: { data: number[] } }>(release.endpoint, 'send', request);
  const objects = SIZES.map((size) => randomBytes(size / 2).toString('hex')).map((body) => ({
    path: `/kept/${body.slice(0, 16)}`,
    body,
  }));
  await statusOf(release.endpoint, 'PUT', '/kept');
  for (const each of objects) equal((await send({ method: 'PUT', ...each })).status, 200);
  await goBack();
  for (const zone of OTHERS) await rescue(zone, 'server declare-lost /data/azimuth');
  await until('three voters', async () => {
    const nodes = JSON.parse(await azimuth('metadata list --json')) as { state: string }[];
    return nodes.filter(({ state }) => state === 'voter').length === ZONES.length;
  });
  await azimuth('recovery finish');
  await release.settle();
  for (const { path, body } of objects)
    equal(Buffer.from((await send({ method: 'GET', path })).body.data).toString(), body);
  return 'three voters again; an object of each size was read back';
}

async function loseDataVolumes(zones: readonly string[]): Promise<void> {
  const pods = zones.map((zone) => `azimuth-${zone}-0`);
  await kubectl(`delete pvc ${pods.map((pod) => `data-${pod}`).join(' ')} --wait=false`);
  await kubectl(`delete pod ${pods.join(' ')}`);
  for (const pod of pods)
    await until(`the refusal of ${pod}`, async () =>
      (await kubectl(`logs ${pod}`)).includes('declare-lost'),
    );
}

/** Runs a command on the volumes of a server, which is stopped meanwhile. */
async function rescue(zone: string, command: string): Promise<void> {
  const set = `azimuth-${zone}`;
  const copy = '--copy-to=rescue --container=azimuth --same-node --profile=restricted';
  await kubectl(`debug ${set}-0 ${copy} -- sleep infinity`);
  await kubectl(`scale statefulset ${set} --replicas=0`);
  await kubectl(`wait --for=delete pod/${set}-0 --timeout=2m`);
  await kubectl('wait --for=condition=Ready pod/rescue --timeout=2m');
  await kubectl(`exec rescue -- azimuth ${command}`);
  await kubectl('delete pod rescue --now');
  await kubectl(`scale statefulset ${set} --replicas=1`);
}
