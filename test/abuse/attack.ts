import type { DevCluster } from '@azimuth/testkit';

import type { S3Target } from '../bench/s3-client';
import type { Tenant } from './tenant';

/** The endpoints and credentials for an attack. Plain data, because it goes to a child process. */
export interface Scene {
  /** Port of the gateway on 127.0.0.1. */
  readonly port: number;
  readonly hostile: Tenant;
  readonly regular: Tenant;
  /** The endpoint with the cluster's root credentials. */
  readonly operator: S3Target;
}

export interface Attack {
  readonly name: string;
  /** Runs once before the attack. The cluster is for the commands of the operator. */
  readonly prepare?: (scene: Scene, cluster: DevCluster) => Promise<void>;
  /**
   * Sends until its process is killed, and calls `onSent` for each connection or request. A
   * rejection fails the run.
   */
  readonly start: (scene: Scene, onSent: () => void) => Promise<void> | void;
  /** Runs once after the measurement, while the attack goes on. A rejection fails the run. */
  readonly meanwhile?: (scene: Scene) => Promise<void>;
  /** Runs once after the attack. A rejection fails the run. */
  readonly check?: (scene: Scene, cluster: DevCluster) => Promise<void>;
}

/** Runs `count` concurrent loops, and gives each iteration a unique number. Never resolves. */
export async function repeat(
  count: number,
  onSent: () => void,
  round: (number: number) => Promise<unknown>,
): Promise<void> {
  let rounds = 0;
  const loop = async (): Promise<void> => {
    for (;;) {
      await round(rounds++);
      onSent();
    }
  };
  await Promise.all(Array.from({ length: count }, loop));
}
