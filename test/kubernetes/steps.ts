/** The life of a release. The steps follow the pages in docs/operations/kubernetes/. */
import { equal, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';

import { newCertificate, putSecret } from './fixtures';
import { recoverMetadata, restoreMetadata } from './lose-metadata';
import { loseRegion } from './lose-region';
import {
  apply,
  azimuth,
  call,
  kubectl,
  NAMESPACE,
  newKeys,
  script,
  statusOf,
  until,
  ZONES,
} from './release';
import type { Keys, Release } from './release';

const OUTAGE_MS = 20_000;

export interface Step {
  readonly name: string;
  /** True when the step must control the power, the network or the storage class of Kubernetes. */
  readonly needsOwnCluster?: boolean;
  /** Runs the step, and returns its observations for the report. */
  run(release: Release): Promise<string>;
}

type Load = Awaited<ReturnType<Release['underLoad']>>;

export const STEPS: readonly Step[] = [
  { name: 'install', run: install },
  { name: 'upgrade to this build', run: upgradeToCheckout },
  { name: 'S3 through the Service, zone kill and zone freeze', run: gameDay },
  {
    name: 'power off a zone',
    needsOwnCluster: true,
    run: (release) => loseZone(release, 'kill', 'start'),
  },
  {
    name: 'partition a zone',
    needsOwnCluster: true,
    run: (release) => loseZone(release, 'cut', 'heal'),
  },
  { name: 'maintain a zone and drain its node', run: maintain },
  { name: 'renew the certificate', run: renewCertificate },
  { name: 'expand the disks', needsOwnCluster: true, run: expand },
  { name: 'replace the volumes of a server', run: replaceVolumes },
  { name: 'restore from volumes and secret', run: restore },
  { name: 'lose the metadata of two zones, and recover', run: recoverMetadata },
  { name: 'lose all metadata, and go back to a backup', run: restoreMetadata },
  { name: 'rotate the cluster secret and the root key', run: rotateSecret },
  { name: 'rotate the root credentials', run: rotateRoot },
  { name: 'upgrade without the controller', run: upgradeAtOnce },
  { name: 'add a server and a zone', run: grow },
  { name: 'undo a broken upgrade, and upgrade again', run: undo },
  { name: 'scale separate gateways', run: scaleGateways },
  { name: 'lose a region, and go back', run: loseRegion },
];

async function install(release: Release): Promise<string> {
  const certificate = await newCertificate('first');
  release.trusted = certificate['tls.crt'];
  await putSecret('tls', certificate);
  await putSecret('root', release.root);
  await release.change({
    rootCredentialsSecret: 'root',
    // The game day and the other region do not know this certificate.
    tls: { existingSecret: 'tls', keepPlainPort: true },
    gameDay: { enabled: true },
    resources: { requests: { cpu: '300m', memory: '256Mi' } },
  });
  await release.settle();
  ok((await azimuth('status')).includes('can survive the loss of any one zone'));
  return 'three pods survive a zone, under restricted Pod Security';
}

async function gameDay(release: Release): Promise<string> {
  const output = await azimuth('gameday --kubernetes --all --seconds 4 --clients 2');
  await release.settle();
  return output.split('\n').slice(1).join('<br>');
}

async function upgradeToCheckout(release: Release): Promise<string> {
  const from = release.older?.image ?? 'the same build';
  release.older = null;
  const seen = await upgrade(release, { podAnnotations: { round: 'first' } });
  for (const zone of ZONES) {
    const image = await kubectl(
      `get pod azimuth-${zone}-0 -o jsonpath={.spec.containers[0].image}`,
    );
    equal(image, release.image);
  }
  return `from ${from}: ${seen}`;
}

async function upgrade(release: Release, values: object): Promise<string> {
  const load = await release.underLoad(() => release.change(values).then(() => release.settle()));
  equal(load.unreadyZonesMax, 1);
  return requireNoFailure(load);
}

async function loseZone(release: Release, fault: string, cure: string): Promise<string> {
  // The worst case: the zone has all Raft leaders.
  const setLeaders = async (flag: string): Promise<void> => {
    for (const zone of ['zone-a', 'zone-c']) await azimuth(`metadata transfer ${flag} ${zone}`);
  };
  await setLeaders('--out-of-zone');
  await until('the leaders in zone-b', async () => {
    const { raftGroups } = JSON.parse(await azimuth('status --json')) as {
      raftGroups: { leader: string }[];
    };
    return raftGroups.every(({ leader }) => leader.includes('zone-b'));
  });
  await setLeaders('--back-to-zone');
  const load = await release.underLoad(async () => {
    await script('zone.sh', fault, 'b');
    await pause(OUTAGE_MS);
    await script('zone.sh', cure, 'b');
    await release.settle();
  });
  ok(load.gapSeconds.GET <= 5 && load.gapSeconds.PUT <= 10, JSON.stringify(load));
  return `${describeLoad(load)}; protection became full by itself`;
}

async function maintain(release: Release): Promise<string> {
  const node = await kubectl('get pod azimuth-zone-c-0 -o jsonpath={.spec.nodeName}');
  const mayEvict = (name: string): Promise<boolean> =>
    kubectl(`create --raw /api/v1/namespaces/${NAMESPACE}/pods/${name}/eviction?dryRun=All -f -`, {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
    }).then(
      () => true,
      () => false,
    );
  await until('an open budget', () => mayEvict('azimuth-zone-a-0'), 30);
  const load = await release.underLoad(async () => {
    await azimuth('zone maintenance start zone-c --wait');
    await until('a closed budget', async () => !(await mayEvict('azimuth-zone-a-0')), 30);
    try {
      await kubectl(`drain ${node} --ignore-daemonsets --delete-emptydir-data --timeout=120s`);
    } finally {
      await kubectl(`uncordon ${node}`);
    }
    await until('the end of the maintenance', () => azimuth('zone maintenance end zone-c --wait'));
    await release.settle();
  });
  return `evictions in other zones were refused; ${requireNoFailure(load)}`;
}

async function renewCertificate(release: Release): Promise<string> {
  const certificate = await newCertificate('second');
  const printName =
    "s=tls.connect(9443,'127.0.0.1',{rejectUnauthorized:false},()=>{console.log(s.getPeerCertificate().subject.CN);s.destroy()})";
  release.trusted += certificate['tls.crt'];
  const load = await release.underLoad(async () => {
    await putSecret('tls', certificate);
    // A change of a pod makes the kubelet read its secrets now, instead of within a minute.
    await kubectl('annotate pods --all certificate=second');
    for (const zone of ZONES) {
      await until(
        'the new certificate',
        async () => (await kubectl(`exec azimuth-${zone}-0 -- node -e ${printName}`)) === 'second',
      );
    }
  });
  equal(load.unreadyZonesMax, 0);
  return requireNoFailure(load);
}

async function expand(release: Release): Promise<string> {
  await rejects(release.change({ disks: { count: 2 } }), /disks.count is fixed/);
  await release.change({ disks: { size: '200Gi' } });
  await release.settle();
  equal(
    await kubectl('get pvc disk-0-azimuth-zone-b-0 -o jsonpath={.spec.resources.requests.storage}'),
    '200Gi',
  );
  return 'the claims ask for 200Gi; another disks.count was refused';
}

async function replaceVolumes(release: Release): Promise<string> {
  const load = await release.underLoad(async () => {
    await kubectl('delete pvc data-azimuth-zone-b-0 disk-0-azimuth-zone-b-0 --wait=false');
    await kubectl('delete pod azimuth-zone-b-0');
    await release.settle();
  });
  return requireNoFailure(load);
}

async function restore(release: Release): Promise<string> {
  const data = JSON.parse(await kubectl('get secret azimuth -o jsonpath={.data}')) as object;
  const load = await release.underLoad(async () => {
    await release.uninstall();
    await kubectl('delete secret azimuth');
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'saved' }, data });
    await release.change({ existingSecret: 'saved' });
    await release.settle();
  });
  equal(load.wrong, 0);
  return 'after an uninstall and a new install, the client read all its objects';
}

async function rotateSecret(release: Release): Promise<string> {
  const name = await kubectl(
    'get pod azimuth-zone-a-0 -o jsonpath={..env[?(@.name=="AZIMUTH_CLUSTER_SECRET")]..secretKeyRef.name}',
  );
  const old = atob(await kubectl(`get secret ${name} -o jsonpath={.data.clusterSecret}`));
  const next = randomBytes(32).toString('hex');
  const load = await release.underLoad(async () => {
    for (const [step, secrets] of [[old, next], [next, old], [next]].entries()) {
      if (secrets.length === 1) await azimuth('kms reseal');
      await putSecret(`keys-${step}`, { clusterSecret: secrets.join() });
      await release.change({ existingSecret: `keys-${step}` });
      await release.settle();
    }
  });
  return requireNoFailure(load);
}

async function rotateRoot(release: Release): Promise<string> {
  const old = release.endpoint;
  await call(old, 'createBucket', 'load', {});
  const user = { name: 'application', path: '/', bucket: 'load', actions: ['s3:*'] };
  const load = await release.underLoad(
    async () => {
      release.root = newKeys('KUBERNETESTEST2');
      await putSecret('next-root', release.root);
      await release.change({ rootCredentialsSecret: 'next-root' });
      await release.settle();
    },
    await call<Keys>(old, 'createUser', user),
  );
  equal(await statusOf(old, 'HEAD', '/load'), 403);
  equal(await statusOf(release.endpoint, 'HEAD', '/load'), 200);
  return `the old pair gets 403; an IAM user made ${requireNoFailure(load)}`;
}

async function upgradeAtOnce(release: Release): Promise<string> {
  const load = await release.underLoad(async () => {
    await release.change({ controller: { enabled: false }, podAnnotations: { round: 'at once' } });
    for (const zone of ZONES)
      await kubectl(`rollout status statefulset/azimuth-${zone} --timeout=300s`);
    await release.change({ controller: { enabled: true } });
    await release.settle();
  });
  ok(load.unreadyZonesMax > 1);
  return `as expected, an outage: ${describeLoad(load)}`;
}

async function grow(release: Release): Promise<string> {
  const zones = ZONES.map((name) => ({ name, replicas: name === 'zone-b' ? 2 : 1 }));
  // The test has only three zones of machines, so the fourth shares one.
  const nodeSelector = { 'topology.kubernetes.io/zone': 'zone-c', 'kubernetes.io/os': 'linux' };
  const load = await release.underLoad(async () => {
    await release.change({ zones: [...zones, { name: 'zone-d', replicas: 1, nodeSelector }] });
    await release.settle();
  });
  equal((JSON.parse(await azimuth('status --json')) as { storage: unknown[] }).storage.length, 5);
  return requireNoFailure(load);
}

async function undo(release: Release): Promise<string> {
  await release.change({ settings: { logLevel: 'no such level' } });
  await until('a pod that crashes', async () =>
    /zone-a-0 .*(CrashLoop|Error)/.test(await kubectl('get pods')),
  );
  return upgrade(release, { settings: { logLevel: 'info' } });
}

async function scaleGateways(release: Release): Promise<string> {
  await release.change({ gateways: { separate: true, autoscaled: true } });
  await kubectl('scale deploy/azimuth-gateway-zone-a --replicas=2');
  await release.settle();
  const load = await release.underLoad(() =>
    release.change({ service: { annotations: { round: 'last' } } }),
  );
  equal(await kubectl('get deploy/azimuth-gateway-zone-a -o jsonpath={.spec.replicas}'), '2');
  return `helm kept the scale; ${requireNoFailure(load)}`;
}

function requireNoFailure(load: Load): string {
  equal(load.failed, 0, JSON.stringify(load));
  return describeLoad(load);
}

function describeLoad({
  requests,
  retries,
  failed,
  wrong,
  gapSeconds,
  unreadyZonesMax,
}: Load): string {
  equal(wrong, 0, 'an acknowledged object was missing or wrong');
  return (
    `${requests} requests, ${retries} retries, ${failed} failed; at most ${gapSeconds.GET.toFixed(2)} s ` +
    `between reads, ${gapSeconds.PUT.toFixed(2)} s between writes; zones unready at once: ${unreadyZonesMax}`
  );
}
