import type { InputOf, OperationName } from '@azimuth/admin';
import { invalidArgument, lookUp } from '@azimuth/common';
import { Command, Option } from 'commander';

import { AdminSession } from './admin-session';
import type { Lines, Output } from './admin-session';
import { awsEndpointOf } from './aws-settings';
import type { RemoteLocation } from './aws-settings';
import type { CliContext } from './cli-context';
import { DEFAULT_DATA, regionsIn } from './cluster-location';
import type { ClusterLocation } from './cluster-location';

/** Options that select the cluster and the output format, and are not passed to an operation. */
const SESSION_OPTIONS = ['data', 'region', 'config', 'json'];

export const REMOTE_OPTIONS = {
  endpoint: [
    '--endpoint <url>',
    'S3 endpoint of the cluster, or azimuth://HOST[:PORT] of a server',
  ],
  profile: ['--profile <name>', 'AWS profile with the credentials for the endpoint'],
} as const;

interface Binding<Name extends OperationName> extends Output<Name> {
  /** Maps argument and option names to the operation's input fields, where they differ. */
  readonly fields?: Readonly<Record<string, keyof InputOf<Name>>>;
}

/** A command or subcommand of the `azimuth` CLI. */
export class CliCommand extends Command {
  readonly context: CliContext;
  #isForAllRegions = false;
  /** The `REMOTE_OPTIONS` that this command accepts: those not shadowed by its own options. */
  #remoteOptions: readonly string[] = [];

  constructor(name: string, context: CliContext) {
    super(name);
    this.context = context;
  }

  get takesEndpoint(): boolean {
    return this.#remoteOptions.length > 0;
  }

  override createCommand(name: string): CliCommand {
    return new CliCommand(name, this.context);
  }

  json(description = 'print one JSON document'): this {
    return this.option('--json', description, false);
  }

  /** Prints `documents` with `--json`, else `text`. With `mustArrive`, output errors reject. */
  show(documents: readonly unknown[], text: () => Lines, mustArrive = false): Promise<void> {
    const { json } = this.opts<{ json: boolean }>();
    return new AdminSession(this.context, [], json).show(documents, text, mustArrive);
  }

  /** Adds an option whose value must be one of `words`. */
  choice(flags: string, description: string, words: readonly string[], usual?: string): this {
    return this.addOption(new Option(flags, description).choices(words).default(usual));
  }

  /** Adds an option that `variable` can set. Unlike `Option.env`, it reads `context.env`. */
  optionOrVariable(option: Option, variable: string): this {
    const value = lookUp(this.context.env, variable);
    option.description += ` (env: ${variable})`;
    this.addOption(option);
    if (value !== undefined) this.setOptionValueWithSource(option.attributeName(), value, 'env');
    return this;
  }

  /** Adds connection options, such as `--endpoint`, that take one value per region. */
  forAllRegions(): this {
    this.#isForAllRegions = true;
    this.#remoteOptions = Object.keys(REMOTE_OPTIONS);
    return this.option('--endpoint <url...>', 'endpoint of each region')
      .option('--profile <name...>', 'AWS profile of each region, or one for all endpoints')
      .option(
        '--data <dir...>',
        'directory of a server of each region, or of a development cluster',
      )
      .option('--config <file...>', 'settings file of each region, instead of --data')
      .json('print JSON documents');
  }

  /**
   * Makes the command call an admin operation, with its arguments and options as input fields. The
   * operation rejects unknown fields, so none is silently dropped.
   */
  calls<Name extends OperationName>(name: Name, { fields, ...output }: Binding<Name>): this {
    return this.runs((admin, values: object) => {
      const input = Object.entries<unknown>({ ...values }).map(([key, value]) => [
        lookUp(fields, key) ?? key,
        value,
      ]);
      return admin.call(name, Object.fromEntries(input) as InputOf<Name>, output);
    });
  }

  /** Sets the command's action: it opens an admin session and runs `work` in it. */
  runs(work: (admin: AdminSession, values: never) => Promise<unknown>): this {
    if (!this.#has('data')) this.#addLocation();
    if (!this.#has('json')) this.json();
    if (!this.#isForAllRegions) this.remoteOptions();
    return this.action(async () => {
      const flags = this.optsWithGlobals<{ data: string; json?: boolean }>();
      const locations = this.#isForAllRegions
        ? this.#regionLocations()
        : [{ ...flags, remote: this.remote() }];
      const admin = new AdminSession(this.context, locations, flags.json);
      await admin.use(() => work(admin, this.values() as never));
    });
  }

  /** Adds `--endpoint` and `--profile`. They also work before the name of any command. */
  remoteOptions(): this {
    const free = Object.entries(REMOTE_OPTIONS).filter(([name]) => !this.#has(name));
    for (const [, [flags, description]] of free) this.option(flags, description);
    this.#remoteOptions = free.map(([name]) => name);
    return this;
  }

  /** The endpoint from the flags, else the environment. Undefined if the target is a local path. */
  remote(): RemoteLocation | undefined {
    const { env } = this.context;
    const valueOf = (name: string): string | undefined => {
      const own = this.#remoteOptions.includes(name)
        ? (this.getOptionValue(name) as string | undefined)
        : undefined;
      return own ?? (rootOf(this).getOptionValue(name) as string | undefined);
    };
    const [endpoint, profile] = [valueOf('endpoint'), valueOf('profile')];
    const isLocal = ['data', 'config', 'region'].some(
      (name) => this.getOptionValueSourceWithGlobals(name) === 'cli',
    );
    if ((endpoint ?? profile) !== undefined) {
      if (isLocal) throw invalidArgument('name either an endpoint or a data directory');
      return { endpoint: endpoint ?? env['AZIMUTH_ENDPOINT'], profile };
    }
    if (isLocal || env['AZIMUTH_DATA'] !== undefined) return undefined;
    if (env['AZIMUTH_ENDPOINT'] !== undefined) return { endpoint: env['AZIMUTH_ENDPOINT'] };
    const isAwsSet = (awsEndpointOf(env) ?? env['AWS_PROFILE']) !== undefined;
    return isAwsSet && !this.context.files.existsSync(DEFAULT_DATA) ? {} : undefined;
  }

  /** The arguments and options by name, except those that select the cluster or output format. */
  values(): object {
    const args: readonly unknown[] = this.processedArgs;
    const others = [...SESSION_OPTIONS, ...this.#remoteOptions];
    return Object.fromEntries([
      ...Object.entries<unknown>(this.opts()).filter(([name]) => !others.includes(name)),
      ...this.registeredArguments.map((argument, at) => [argument.name(), args[at]] as const),
    ]);
  }

  #regionLocations(): readonly ClusterLocation[] {
    const { context } = this;
    const listOf = (name: string): string[] =>
      [rootOf(this), this].flatMap(
        (each) => (each.getOptionValue(name) as string | string[] | undefined) ?? [],
      );
    const files = listOf('config').map((config) => ({ config }));
    const named = [
      ...(files.length > 0 ? files : listOf('data').flatMap((data) => regionsIn(data, context))),
      ...remoteLocations(listOf('endpoint'), listOf('profile')).map((remote) => ({ remote })),
    ];
    if (named.length > 0) return named;
    const remote = this.remote();
    if (remote !== undefined) return [{ remote }];
    return regionsIn(context.env['AZIMUTH_DATA'] ?? DEFAULT_DATA, context);
  }

  #has(name: string): boolean {
    return this.options.some(({ long }) => long === `--${name}`);
  }

  #addLocation(): void {
    const data = new Option('--data <dir>', 'directory of a server or a development cluster');
    this.optionOrVariable(data.default(DEFAULT_DATA), 'AZIMUTH_DATA');
    this.option('--region <name>', 'region of the development cluster (default: the first)');
    // A role command such as `azimuth metadata` already defines `--config` for its subcommands.
    for (let above = this.parent; above !== null; above = above.parent)
      if (above.options.some(({ long }) => long === '--config')) return;
    this.option('--config <file>', 'settings of a server or an admin identity, instead of --data');
  }
}

function rootOf(command: Command): Command {
  return command.parent === null ? command : rootOf(command.parent);
}

function remoteLocations(
  endpoints: readonly string[],
  profiles: readonly string[],
): RemoteLocation[] {
  if (endpoints.length === 0) return profiles.map((profile) => ({ profile }));
  if (profiles.length > 1 && profiles.length !== endpoints.length)
    throw invalidArgument('name one profile for each endpoint, or one for all');
  return endpoints.map((endpoint, at) => ({ endpoint, profile: profiles[at] ?? profiles[0] }));
}
