import { AdminClient, callOperation } from '@azimuth/admin';
import type { ClusterAccess, InputOf, OperationName, ResultOf, StepOf } from '@azimuth/admin';
import { invalidArgument, required } from '@azimuth/common';

import { readAwsSettings } from './aws-settings';
import type { CliContext } from './cli-context';
import { openCluster } from './open-cluster';
import type { ClusterLocation } from './open-cluster';
import { ProgressBar } from './output/progress-bar';

export type Lines = string | readonly string[];

/** What a command makes of an operation. It prints only the parts that are named here. */
export interface Output<Name extends OperationName> {
  /** Renders the result. */
  readonly text?: (result: ResultOf<Name>, input: InputOf<Name>) => Lines;
  /** The documents that `--json` prints instead of `text`, one a line. Default: the result. */
  readonly json?: (result: ResultOf<Name>, input: InputOf<Name>) => readonly unknown[];
  /** Renders a step of the progress. `--json` prints the step itself. */
  readonly progress?: (step: StepOf<Name>, input: InputOf<Name>) => Lines;
  /** How much is done at a step, from 0 to 1, for the bar in a terminal. */
  readonly share?: (step: StepOf<Name>) => number | undefined;
  readonly exitCode?: (result: ResultOf<Name>) => number;
  /** True for data whose loss matters: the command then fails when the output does not take it. */
  readonly mustArrive?: boolean;
}

/** Calls admin operations, and prints what they return. It connects at the first call. */
export class AdminSession {
  readonly context: CliContext;
  readonly #locations: readonly ClusterLocation[];
  readonly #isJson: boolean;
  readonly #bar: ProgressBar;
  #regions: readonly ClusterAccess[] = [];
  #client: AdminClient | undefined;

  /** @param locations the region that the operations are for, and then the other regions */
  constructor(context: CliContext, locations: readonly ClusterLocation[], isJson = false) {
    this.context = context;
    this.#locations = locations;
    this.#isJson = isJson;
    this.#bar = new ProgressBar(context.terminal);
  }

  /** @throws StoreError as `openCluster`; the next use tries again */
  get cluster(): ClusterAccess {
    if (this.#locations[0]?.remote !== undefined)
      throw invalidArgument(
        'this command works on the files of a server',
        'run it there, with --data',
      );
    if (this.#regions.length === 0)
      this.#regions = this.#locations.map((location) => openCluster(location, this.context));
    return required(this.#regions[0], 'region');
  }

  async call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    output: Output<Name> = {},
  ): Promise<ResultOf<Name>> {
    const {
      text,
      json = (result: unknown) => [result],
      progress,
      share,
      exitCode,
      mustArrive,
    } = output;
    const onProgress = async (steps: readonly StepOf<Name>[]): Promise<void> => {
      if (progress === undefined) return;
      await this.show(steps, () => steps.flatMap((step) => progress(step, input)), mustArrive);
      const done = steps.map((step) => share?.(step)).findLast((each) => each !== undefined);
      if (done !== undefined) this.#bar.draw(done);
    };
    const remote = await this.#remote();
    const result = await (
      remote === null
        ? callOperation(this.cluster, name, input, {
            otherRegions: this.#regions.slice(1),
            onProgress,
          })
        : remote.call(name, input, { onProgress })
    ).finally(() => this.#bar.clear());
    if (text !== undefined)
      await this.show(json(result, input), () => text(result, input), mustArrive);
    if (exitCode !== undefined) this.context.setExitCode(exitCode(result));
    return result;
  }

  /** Prints the documents with `--json`, and otherwise the text. */
  async show(documents: readonly unknown[], text: () => Lines, mustArrive = false): Promise<void> {
    const lines = this.#isJson ? documents.map((each) => JSON.stringify(each)) : [text()].flat();
    if (lines.length === 0) return;
    this.#bar.clear();
    const output = lines.join('\n');
    if (mustArrive) await this.context.write(`${output}\n`);
    else this.context.print(output);
  }

  /** Null when the command has the admin identity itself. */
  async #remote(): Promise<AdminClient | null> {
    const { remote } = this.#locations[0] ?? {};
    if (remote === undefined || this.#client !== undefined) return this.#client ?? null;
    const { ca, ...endpoint } = await readAwsSettings(remote, this.context.env);
    // Every cluster accepts this region for the admin API.
    return (this.#client = new AdminClient({ ...endpoint, region: 'us-east-1' }, this.context, ca));
  }

  async close(): Promise<void> {
    this.#client?.close();
    await Promise.all(this.#regions.map((region) => region.close()));
  }

  /** Runs `work`, and then closes the connections. */
  async use<Result>(work: (admin: this) => Promise<Result>): Promise<Result> {
    try {
      return await work(this);
    } finally {
      await this.close();
    }
  }
}
