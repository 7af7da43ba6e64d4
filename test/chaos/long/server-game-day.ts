/** The game day's clients and checkers, for real servers whose faults a test brings about. */
import { required, systemClock } from '@azimuth/common';
import type { GameDayContext } from '@azimuth/game-day';
import { systemHost } from '@azimuth/runtime';
import { freePort, PROGRAM } from '@azimuth/testkit';
import type { ServerProcess } from '@azimuth/testkit';

import { withGameDayContext } from '../../../packages/cli/src/commands/game-day';
import { openLoadBalancer } from '../../../packages/game-day/src/dev-cluster/load-balancer';
import { runScenarios } from '../../../packages/game-day/src/game-day';
import type { Outage } from '../../../packages/game-day/src/outage';
import { waitUntilProtected } from '../../../packages/game-day/src/tested-cluster';

const PLAN = { scenarios: null, seconds: 10, clients: 8, resume: false };

export interface ServerScenario {
  readonly name: string;
  readonly outageMsMax: Outage | null;
  /** Runs under load, and resolves when the time for the fault has come. */
  prepare(): Promise<unknown>;
  inject(): unknown;
  heal(): unknown;
}

/** Prints each result. Returns true when all promises were kept. */
export async function runServerGameDay(
  gateways: readonly ServerProcess[],
  env: Readonly<Record<string, string>>,
  seed: number,
  scenarios: readonly ServerScenario[],
): Promise<boolean> {
  const [clock, host, port] = [systemClock, '127.0.0.1', await freePort(1)];
  const { data } = required(gateways[0], 'gateway');
  const print = (line: string): void => void process.stdout.write(`${line}\n`);
  const write = () => Promise.resolve();
  const cli = {
    ...systemHost,
    setExitCode: () => undefined,
    env,
    main: PROGRAM,
    print,
    warn: print,
    write,
  };
  const targets = gateways.map((server) => ({
    host,
    port: server.port,
    readyUrl: () => `http://${host}:${server.port + 4}/readyz`,
  }));
  const endpoint = {
    url: `http://${host}:${port}`,
    region: 'us-east-1',
    accessKey: required(env['AZIMUTH_ACCESS_KEY'], 'access key'),
    secretKey: required(env['AZIMUTH_SECRET_KEY'], 'secret key'),
  };
  const loadBalancer = await openLoadBalancer({ host, port }, targets, clock);
  const run = (context: GameDayContext): Promise<boolean> => {
    let faultMs = 0;
    return runScenarios({ ...PLAN, data, seed }, context, () => ({
      cluster: {
        endpoint: () => endpoint,
        faultsSince: (sinceMs: number) => [sinceMs, Math.max(sinceMs, faultMs)],
        waitUntilProtected: () => waitUntilProtected(context.inspector, clock),
      },
      scenarios: scenarios.map((scenario) => ({
        ...{ ...scenario, story: scenario.name, needs: [] },
        async inject() {
          await scenario.prepare();
          faultMs = clock.monotonicMs();
          await scenario.inject();
        },
        async heal() {
          await scenario.heal();
        },
      })),
    }));
  };
  return withGameDayContext({ data, json: false }, cli, run).finally(() => loadBalancer.close());
}
