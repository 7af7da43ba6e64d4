/** The objects that a platform team has before it installs the chart. */
import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { apply, kubectl, NAMESPACE, run, until } from './release';

const CACHE = process.env['AZIMUTH_TEST_CLUSTER'] ?? join(homedir(), '.cache/azimuth-kubernetes');
const VOLUMES_PER_NODE = 16;

/** A default storage class with local volumes, for the cluster that the test has built. */
export async function createVolumes(): Promise<void> {
  const volumes = ['a', 'b', 'c'].flatMap((node) =>
    Array.from({ length: VOLUMES_PER_NODE }, (_, index) => {
      mkdirSync(join(CACHE, `state/node-${node}/disks/${index}`), { recursive: true });
      const matchExpressions = [
        { key: 'kubernetes.io/hostname', operator: 'In', values: [`node-${node}`] },
      ];
      const spec = {
        capacity: { storage: '1Ti' },
        accessModes: ['ReadWriteOnce'],
        storageClassName: 'local',
        local: { path: `/disks/${index}` },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      };
      return {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: `${node}-${index}` },
        spec,
      };
    }),
  );
  await apply(...volumes, {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: {
      name: 'local',
      annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
    },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
    allowVolumeExpansion: true,
  });
}

/** A namespace that enforces restricted Pod Security, with a client. */
export async function createNamespace(image: string): Promise<void> {
  await kubectl(`create namespace ${NAMESPACE}`);
  await kubectl(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted`);
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const spec = {
    nodeSelector: { 'topology.kubernetes.io/zone': 'zone-a' },
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'client', image, command: ['sleep', 'infinity'], securityContext }],
  };
  await until('the client', () =>
    apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'client' }, spec }),
  );
}

export function putSecret(name: string, stringData: object): Promise<string> {
  return apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData });
}

/** The content of a TLS secret for the Service. */
export async function newCertificate(name: string): Promise<Record<'tls.key' | 'tls.crt', string>> {
  const args = `req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=${name} -addext subjectAltName=DNS:azimuth`;
  const [key, certificate] = (await run('openssl', args.split(' '))).split(/(?=-----BEGIN CERT)/);
  return { 'tls.key': key!, 'tls.crt': `${certificate!}\n` };
}
