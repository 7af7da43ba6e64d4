import type { ResultOf, TopologyStep } from '@azimuth/admin';
import type { IntentKind, IntentScope } from '@azimuth/placement';

import type { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderForecast, renderStep } from '../output/topology-text';

const ARGUMENT: Readonly<Record<IntentScope, string>> = {
  disk: 'id of the disk, or the first characters of it',
  node: 'name of the storage node',
  zone: 'name of the zone',
};

const SUMMARY = {
  drain: 'move all data to other disks, while it keeps serving; then it can be removed',
  replace: 'move its data to its replacement, as soon as the replacement joins',
  retire: 'give up a lost zone: rebuild its data in the remaining zones',
  maintenance:
    'send new writes to other zones, so that the zone can be switched off; no data moves',
} satisfies Readonly<Record<IntentKind, string>>;

interface Request {
  readonly scope: IntentScope;
  readonly name: string;
  readonly dryRun: boolean;
  readonly wait: boolean;
}

type Work = (admin: AdminSession, request: Request) => Promise<unknown>;

/** `azimuth disk`, `azimuth node` and `azimuth zone`. */
export function topologyCommand(scope: IntentScope, context: CliContext): CliCommand {
  const command = new CliCommand(scope, context)
    .summary(`add, drain, remove or replace a ${scope}`)
    .description(
      `Changes which ${scope}s store data. The command refuses a change that would break the ` +
        'zone condition or that has too little free space, and prints the reason. --dry-run ' +
        'shows which data would move, and which failures the cluster can survive during the move.',
    );
  const subcommand = (verb: string, work: Work, parent = command): CliCommand =>
    parent
      .command(verb)
      .argument(`<${scope}>`, ARGUMENT[scope])
      .option('--dry-run', 'show which data would move; change nothing', false)
      .option(
        '--wait',
        'print the progress until the change is complete; Ctrl-C does not stop the change',
        false,
      )
      .json('print one JSON document per line')
      .runs((admin, values: Request & Record<IntentScope, string>) =>
        work(admin, { ...values, scope, name: values[scope] }),
      );
  subcommand('add', add).summary(
    scope === 'zone'
      ? 'add a new zone, or return a zone to service'
      : `return a ${scope} to service; a new ${scope} joins by itself when its node starts`,
  );
  subcommand('drain', changeTo('drain')).summary(SUMMARY.drain);
  subcommand('replace', changeTo('replace')).summary(SUMMARY.replace);
  subcommand('remove', remove).summary(
    `remove a ${scope} that is verified empty, or that is lost forever`,
  );
  if (scope === 'zone') {
    subcommand('retire', changeTo('retire')).summary(SUMMARY.retire);
    const maintenance = command.command('maintenance').summary(SUMMARY.maintenance);
    subcommand('start', changeTo('maintenance'), maintenance);
    subcommand('end', changeTo(null), maintenance);
  }
  return command;
}

function changeTo(kind: IntentKind | null): Work {
  return (admin, { scope, name, dryRun, wait }) => {
    const input = { scope, name, kind };
    const progress = (step: TopologyStep) => renderStep(step, name);
    if (!dryRun)
      return admin.call('ChangeTopology', { ...input, wait }, { progress, share: shareOfMove() });
    return admin.call('PreviewTopologyChange', input, {
      text: renderForecast,
      json: ({ moves, stuck, opened, meanwhile, problems, warnings }) => [
        { moves, stuck, opened, meanwhile, problems, warnings },
      ],
      exitCode: ({ problems }) => (problems.length > 0 ? 2 : 0),
    });
  };
}

/** Returns a function that maps a progress report to the completed fraction of a data move. */
function shareOfMove(): (step: TopologyStep) => number | undefined {
  let slots = 0;
  return (step) => {
    if (!('slotsLeft' in step)) return undefined;
    slots = Math.max(slots, step.slotsLeft);
    return slots === 0 ? undefined : 1 - step.slotsLeft / slots;
  };
}

/** Returns a disk, node or zone to service. Registers a zone that does not exist yet. */
async function add(admin: AdminSession, request: Request): Promise<void> {
  const { scope, name: zone, dryRun } = request;
  const added = scope === 'zone' && (await admin.call('AddZone', { zone, dryRun })).isNew;
  const text = `zone ${zone}: added; start storage nodes with this zone in their settings`;
  if (added) await admin.show([{ zone, isNew: true }], () => text);
  else await changeTo(null)(admin, request);
}

function remove(admin: AdminSession, { scope, name, dryRun }: Request): Promise<unknown> {
  const text = (removed: ResultOf<'RemoveFromTopology'>): string => {
    const ids = removed.diskIds.map((diskId) => diskId.slice(0, 8)).join(', ');
    const disks = ids === '' ? '' : ` (disks: ${ids})`;
    return `${scope} ${removed.name}${dryRun ? ` would be removed${disks}` : ': removed'}`;
  };
  return admin.call('RemoveFromTopology', { scope, name, dryRun }, { text });
}
