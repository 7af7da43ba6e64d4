/** The `npm run simulate` program. It runs only as the bundle that `scripts/simulate.ts` builds. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

import { systemRandom } from '@azimuth/common';
import { Command, InvalidArgumentError, Option } from 'commander';

import { planOf } from '../plan';
import type { Plan } from '../plan';
import { shrink } from '../shrink';
import { describeFailure, describeRun, Totals } from './report';
import { PARTICIPANTS } from './simulate';
import { serveWorker, Worker, WORKER_FLAG } from './worker';
import type { TimedOutcome } from './worker';

interface Options {
  readonly seed?: number;
  readonly seeds?: number;
  readonly cpuMinutes?: number;
  readonly plan?: string;
  readonly without?: RegExp;
  readonly focus?: RegExp;
  readonly jobs: number;
  readonly shrinkSeconds: number;
  readonly out: string;
  readonly short?: true;
  readonly long?: true;
  readonly twice?: true;
  readonly keepGoing?: true;
  readonly trace?: true;
  readonly coverage?: true;
}

const DEFAULT_SEEDS = 20;

function wholeNumber(min: number): (text: string) => number {
  return (text) => {
    if (/^\d{1,9}$/.test(text) && Number(text) >= min) return Number(text);
    throw new InvalidArgumentError(`It takes a whole number from ${min} on, of up to 9 digits.`);
  };
}

function actionPattern(text: string): RegExp {
  const names = PARTICIPANTS.flatMap(({ actions }) => actions.map(({ name }) => name));
  const pattern = new RegExp(text);
  if (names.some((name) => pattern.test(name))) return pattern;
  throw new InvalidArgumentError(`It matches none of: ${names.join(', ')}.`);
}

function parseOptions(): Options {
  return new Command('npm run simulate --')
    .description('Simulates whole clusters in virtual time. See docs/simulation.md.')
    .option('--seed <number>', 'the first seed (default: a fresh one)', wholeNumber(0))
    .option(
      '--seeds <count>',
      `how many (default: 1 with --seed, else ${DEFAULT_SEEDS})`,
      wholeNumber(1),
    )
    .option('--cpu-minutes <count>', 'begin seeds until this much CPU time is used', wholeNumber(1))
    .option('--plan <file>', 'replay the plan that a failure has saved')
    .option('--without <pattern>', 'leave out the actions that match', actionPattern)
    .option('--focus <pattern>', 'prefer the actions that match', actionPattern)
    .option('--short', 'skip the seeds that span hours')
    .addOption(new Option('--long', 'only the seeds that span hours').conflicts('short'))
    .option('--jobs <count>', 'processes', wholeNumber(1), availableParallelism())
    .option('--twice', 'replay each seed, and fail when the traces differ')
    .option('--keep-going', 'list all failures, instead of shrinking the first')
    .option('--shrink-seconds <count>', 'CPU time for shrinking', wholeNumber(0), 120)
    .option('--out <directory>', 'where failures are saved', 'dist/simulation')
    .option('--trace', 'print the whole timeline')
    .option('--coverage', 'print the coverage counters')
    .parse()
    .opts();
}

function* plansOf(options: Options): Generator<Plan, undefined> {
  const { seed: first = systemRandom.below(900_000_000), cpuMinutes, without } = options;
  const filtered = (plan: Plan): Plan => ({
    ...plan,
    steps: plan.steps.filter(({ action }) => without?.test(action) !== true),
  });
  if (options.plan !== undefined) {
    yield filtered(JSON.parse(readFileSync(options.plan, 'utf8')) as Plan);
    return;
  }
  const participants = PARTICIPANTS.map((each) => {
    const actions = each.actions.filter(({ name }) => options.focus?.test(name));
    return actions.length === 0 ? each : { ...each, actions };
  });
  const focused = participants.filter((each) => !PARTICIPANTS.includes(each));
  const isWanted = ({ canWaitHours, steps }: Plan): boolean =>
    (canWaitHours ? options.short : options.long) === undefined &&
    focused.every(({ actions }) =>
      actions.some(({ name }) => steps.some(({ action }) => action === name)),
    );
  const usual = options.seed === undefined ? DEFAULT_SEEDS : 1;
  let left = options.seeds ?? (cpuMinutes === undefined ? usual : Infinity);
  for (let seed = first; left > 0; seed += 1) {
    const plan = planOf(seed, participants);
    if (!isWanted(plan)) continue;
    left -= 1;
    yield filtered(plan);
  }
}

/** Runs a simulation again, and reports a violation if it is not deterministic. */
async function replay(plan: Plan, first: TimedOutcome, worker: Worker): Promise<TimedOutcome> {
  const second = await worker.run(plan);
  if (second.traceHash === first.traceHash) return first;
  const at = first.timeline.findIndex((line, index) => line !== second.timeline[index]);
  const detail = [first, second]
    .map(({ timeline }) => timeline[at] ?? 'the same timeline')
    .join('\n');
  return {
    ...first,
    violation: { property: 'safety', rule: 'a replay gives the same trace', detail, atMs: 0 },
  };
}

/** Saves a plan and its timeline. Returns their path without the extension. */
function save(
  name: string,
  plan: Plan,
  { timeline, violation }: TimedOutcome,
  { out }: Options,
): string {
  const path = join(out, name);
  mkdirSync(out, { recursive: true });
  writeFileSync(`${path}.json`, JSON.stringify(plan, null, 1));
  writeFileSync(`${path}.log`, [...timeline, violation?.detail, ''].join('\n'));
  return path;
}

async function explain(
  plan: Plan,
  outcome: TimedOutcome,
  worker: Worker,
  options: Options,
): Promise<void> {
  let smallest = { plan, outcome };
  let leftMs = options.shrinkSeconds * 1_000;
  const stillFails = async (steps: Plan['steps']): Promise<boolean> => {
    const candidate = { ...plan, steps };
    const result = await worker.run(candidate);
    leftMs = result.eventCount === 0 ? 0 : leftMs - result.cpuMs;
    if (result.violation?.rule !== outcome.violation?.rule) return false;
    smallest = { plan: candidate, outcome: result };
    return true;
  };
  await shrink(plan.steps, stillFails, () => leftMs > 0);
  const path = save(`${plan.seed}-shrunk`, smallest.plan, smallest.outcome, options);
  print(describeFailure(smallest.plan, smallest.outcome));
  print([`whole timeline: ${path}.log`, `replay: npm run simulate -- --plan ${path}.json`]);
}

function print(lines: readonly string[]): void {
  process.stdout.write(`${lines.join('\n')}\n`);
}

async function main(options: Options): Promise<void> {
  const { cpuMinutes = Infinity, keepGoing = false } = options;
  const [plans, totals] = [plansOf(options), new Totals()];
  const work = async (): Promise<void> => {
    const worker = new Worker();
    while (totals.cpuMs < cpuMinutes * 60_000 && (keepGoing || totals.failedCount === 0)) {
      const plan = plans.next().value;
      if (plan === undefined) break;
      const first = await worker.run(plan);
      const outcome = options.twice ? await replay(plan, first, worker) : first;
      totals.add(outcome);
      print([...(options.trace ? outcome.timeline : []), describeRun(plan, outcome)]);
      if (outcome.violation === null) continue;
      save(String(plan.seed), plan, outcome, options);
      if (!keepGoing && totals.failedCount === 1) await explain(plan, outcome, worker, options);
    }
    worker.close();
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  print([...(options.coverage ? totals.coverage() : []), totals.summary()]);
  process.exitCode = totals.failedCount === 0 ? 0 : 1;
}

if (process.argv[2] === WORKER_FLAG) serveWorker();
else void main(parseOptions());
