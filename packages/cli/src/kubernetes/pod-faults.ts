import { invalidArgument, required } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { deletePod } from './kubernetes-api';
import type { KubernetesApi } from './kubernetes-api';
import { ZONE_LABEL } from './kubernetes-objects';
import type { Pod } from './kubernetes-objects';

const TOPOLOGY_LABEL = 'topology.kubernetes.io/zone';
/** Delay before a fault, so that all pods have started their fault container and fail together. */
const LEAD_SECONDS = 6;
/** Maximum time for which a kill fault keeps killing a pod's processes as they restart. */
const KILL_SECONDS_MAX = 600;

/** Shell script for each fault action. PID `-1` signals all other processes in the pod. */
const SCRIPTS = {
  kill: `trap exit TERM; for _ in $(seq ${KILL_SECONDS_MAX * 10}); do kill -KILL -1; sleep 0.1; done`,
  freeze: 'kill -STOP -1',
  thaw: 'kill -CONT -1',
};

/**
 * Kills and freezes zones through the Kubernetes API. Deleting a pod would stop it gently, so an
 * ephemeral container sends the signals.
 */
export class PodFaults {
  readonly #api: KubernetesApi;
  readonly #ownName: string;
  readonly #clock: Clock;
  #victims: readonly Pod[] = [];

  constructor(api: KubernetesApi, ownName: string, clock: Clock) {
    this.#api = api;
    this.#ownName = ownName;
    this.#clock = clock;
  }

  /**
   * Kills or freezes a zone, and resolves when the fault begins. Picks the zone of the metadata
   * node `leader`, or another zone if this pod, which hosts the test clients, runs there.
   *
   * @throws StoreError INVALID_ARGUMENT unless the Helm release sets `gameDay.enabled`
   */
  async inject(fault: 'kill' | 'freeze', leader: string): Promise<void> {
    const pods = await this.#api.list('pods');
    const zoneOf = ({ metadata }: Pod): string | undefined => metadata.labels[ZONE_LABEL];
    const locationOf = (pod: Pod | undefined): string | undefined =>
      pod?.metadata.labels[TOPOLOGY_LABEL] ?? pod?.spec.nodeName;
    const here = locationOf(pods.find(({ metadata }) => metadata.name === this.#ownName));
    const others = pods.filter((pod) => zoneOf(pod) !== undefined && locationOf(pod) !== here);
    const chosen =
      others.find(({ metadata }) => leader.startsWith(`${metadata.name}-`)) ?? others[0];
    if (chosen?.spec.shareProcessNamespace !== true) {
      throw invalidArgument('the release needs the value gameDay.enabled=true');
    }
    this.#victims = pods.filter((pod) => zoneOf(pod) === zoneOf(chosen));
    await this.#run(fault);
  }

  async heal(fault: 'kill' | 'freeze'): Promise<void> {
    if (fault === 'freeze') await this.#run('thaw');
    else await Promise.all(this.#victims.map(({ metadata }) => deletePod(this.#api, metadata)));
    this.#victims = [];
  }

  async #run(action: keyof typeof SCRIPTS): Promise<void> {
    const second = Math.ceil(this.#clock.wallMs() / 1000) + LEAD_SECONDS;
    const command = [
      'bash',
      '-c',
      `while ((EPOCHSECONDS < ${second})); do sleep 0.05; done; ${SCRIPTS[action]}`,
    ];
    for (const { metadata, spec } of this.#victims) {
      const { image, securityContext } = required(spec.containers[0], 'container');
      const ephemeralContainers = [
        {
          name: `${action}-${second}`,
          image,
          imagePullPolicy: 'IfNotPresent',
          securityContext,
          command,
        },
      ];
      await this.#api.send('PATCH', 'pods', `/${metadata.name}/ephemeralcontainers`, {
        spec: { ephemeralContainers },
      });
    }
    await this.#clock.sleep(Math.max(0, second * 1000 - this.#clock.wallMs()));
  }
}
