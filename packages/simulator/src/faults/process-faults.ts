import type { Participant } from '../action';
import type { Deployment, Server } from '../deployment';
import { actionOf } from './fault';
import type { Fault, Heal } from './fault';

/** Ends the processes of `victims`. Healing starts those that are still part of their region. */
export async function takeDown(
  victims: readonly Server[],
  end: (server: Server) => Promise<void>,
): Promise<Heal[]> {
  await Promise.all(victims.map(end));
  return victims.map((server) => () => {
    if (server.region.servers.includes(server)) server.start();
  });
}

const FAULTS: readonly Fault<Deployment>[] = [
  {
    name: 'crash',
    weight: 4,
    effect: 'down',
    inject: (victims) => takeDown(victims, (server) => server.kill()),
  },
  {
    name: 'shutdown',
    weight: 2,
    effect: 'down',
    inject: (victims) => takeDown(victims, (server) => server.stop()),
  },
  {
    name: 'stall',
    weight: 3,
    effect: 'down',
    inject: (victims) => victims.map((server) => server.stall()),
  },
];

/** The faults that signals cause, which real processes can suffer too. */
export const PROCESS_FAULTS: Participant = { actions: FAULTS.map(actionOf), meanGapMs: 6_000 };
