import { readFileSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';

import { hasCode, sendHttp, StoreError, systemClock, systemNetwork } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';

import type { Pod, Resources } from './kubernetes-objects';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 10_000;
const API_GROUPS: Readonly<Record<keyof Resources, string>> = {
  pods: 'api/v1',
  persistentvolumeclaims: 'api/v1',
  statefulsets: 'apis/apps/v1',
  deployments: 'apis/apps/v1',
  poddisruptionbudgets: 'apis/policy/v1',
};

/** Client for one Helm release's Kubernetes objects. Methods throw StoreError UNAVAILABLE. */
export interface KubernetesApi {
  /** The Kubernetes labels shared by all objects of the Helm release. */
  readonly labels: Readonly<Record<string, string>>;
  list<Name extends keyof Resources>(resource: Name): Promise<readonly Resources[Name][]>;
  /** Sends a write. `path` is empty, `/NAME` or `/NAME/SUBRESOURCE`. PATCH is a strategic merge. */
  send(
    method: 'POST' | 'PUT' | 'PATCH' | 'DELETE',
    resource: keyof Resources,
    path: string,
    body: object,
  ): Promise<unknown>;
}

/**
 * Opens the API with the service account of this pod.
 *
 * @throws StoreError INVALID_ARGUMENT outside the pod of the controller
 * @see https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/
 */
export function podApi(env: NonNullable<ConfigSources['env']>): KubernetesApi {
  const {
    KUBERNETES_SERVICE_HOST: host,
    KUBERNETES_SERVICE_PORT: port = '443',
    AZIMUTH_RELEASE: release,
  } = env;
  if (host === undefined || release === undefined) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: 'this command runs in the pod of the rollout controller',
      hint: 'put `kubectl exec deploy/azimuth-controller --` before it',
    });
  }
  const origin = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
  // The kubelet rotates the service account files, so read them for each request.
  const read = (name: string): string => readFileSync(join(ACCOUNT, name), 'utf8');
  const send = async (
    method: string,
    resource: keyof Resources,
    rest: string,
    body?: object,
  ): Promise<unknown> => {
    const path = `/${API_GROUPS[resource]}/namespaces/${read('namespace')}/${resource}${rest}`;
    const headers = {
      authorization: `Bearer ${read('token')}`,
      'content-type': `application/${method === 'PATCH' ? 'strategic-merge-patch+' : ''}json`,
    };
    try {
      const response = await sendHttp(origin, {
        network: systemNetwork,
        clock: systemClock,
        method,
        path,
        headers,
        body: Buffer.from(body === undefined ? '' : JSON.stringify(body)),
        connection: { ca: read('ca.crt') },
        timeoutMs: TIMEOUT_MS,
      });
      const result = JSON.parse(response.body.toString()) as { readonly message?: string };
      if (response.status >= 300) throw new Error(result.message);
      return result;
    } catch (error) {
      const reason = hasCode(error, 'UNAVAILABLE') ? error.reason : (error as Error).message;
      throw new StoreError('UNAVAILABLE', { reason: `Kubernetes API: ${reason}` });
    }
  };
  const labels = { 'app.kubernetes.io/name': 'azimuth', 'app.kubernetes.io/instance': release };
  const selector = encodeURIComponent(
    Object.entries(labels)
      .map((label) => label.join('='))
      .join(),
  );
  return {
    labels,
    send,
    list: async (resource) =>
      ((await send('GET', resource, `?labelSelector=${selector}`)) as { items: never[] }).items,
  };
}

/** Deletes exactly this pod, and never its successor with the same name. */
export async function deletePod(
  api: KubernetesApi,
  { name, uid }: Pick<Pod['metadata'], 'name' | 'uid'>,
): Promise<void> {
  await api.send('DELETE', 'pods', `/${name}`, { preconditions: { uid } });
}
