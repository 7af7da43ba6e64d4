/** Keeps old command lines working. See docs/decisions/0055-commands-and-credentials.md. */
import { lookUp } from '@azimuth/common';

import { REMOTE_OPTIONS } from './cli-command';

/** The command line that replaces a renamed CLI command. */
interface Alias {
  readonly path: readonly string[];
  /** The current name of each renamed option, by its old name. */
  readonly options?: Readonly<Record<string, string>>;
}

const ERASURE_PROFILE = { '--profile': '--erasure-profile' };

/** Replacements for renamed CLI commands, by old name. The longest matching name wins. */
const ALIASES: Readonly<Record<string, Alias>> = {
  bench: { path: ['cluster', 'bench'] },
  clock: { path: ['cluster', 'clock'] },
  'config show': { path: ['config', 'show'], options: ERASURE_PROFILE },
  encrypt: { path: ['bucket', 'encrypt'] },
  explain: { path: ['bucket', 'explain'] },
  gameday: { path: ['cluster', 'gameday'] },
  inventory: { path: ['bucket', 'inventory'] },
  lifecycle: { path: ['bucket', 'lifecycle'] },
  loss: { path: ['recovery', 'loss'] },
  notification: { path: ['bucket', 'notification'] },
  plan: { path: ['cluster', 'plan'], options: ERASURE_PROFILE },
  profile: { path: ['cluster', 'erasure-profile'] },
  quota: { path: ['bucket', 'quota'] },
  'rate-limit': { path: ['bucket', 'rate-limit'] },
  'recovery-window': { path: ['bucket', 'recovery-window'] },
  repair: { path: ['cluster', 'repair'] },
  rollout: { path: ['cluster', 'rollout'] },
  server: { path: ['server'], options: ERASURE_PROFILE },
  'storage-class': { path: ['cluster', 'storage-class'] },
  'storage-class set': { path: ['cluster', 'storage-class', 'set'], options: ERASURE_PROFILE },
  trace: { path: ['cluster', 'trace'] },
};

const OPTIONS_WITH_VALUE = Object.keys(REMOTE_OPTIONS).map((name) => `--${name}`);

/** Replaces former command and option names with current ones. `args` omits the program name. */
export function expandAliases(args: readonly string[]): readonly string[] {
  const at = commandIndex(args);
  const before = args.slice(0, at);
  const isHelp = args[at] === 'help';
  const words = args.slice(isHelp ? at + 1 : at);
  const length = Object.hasOwn(ALIASES, words.slice(0, 2).join(' ')) ? 2 : 1;
  const alias = lookUp(ALIASES, words.slice(0, length).join(' '));
  if (alias === undefined) return args;
  // Use `--help`, because Commander's `help` command cannot name a nested subcommand.
  if (isHelp) return [...before, ...alias.path, '--help'];
  return [
    ...before,
    ...alias.path,
    ...words.slice(length).map((word) => renameOption(word, alias)),
  ];
}

/** The index of the first word after the global options. */
function commandIndex(args: readonly string[]): number {
  let at = 0;
  for (let word = args[at]; word?.startsWith('-'); word = args[at])
    at += OPTIONS_WITH_VALUE.includes(word) ? 2 : 1;
  return at;
}

function renameOption(word: string, { options }: Alias): string {
  return word.replace(/^--[^=]+/, (name) => lookUp(options, name) ?? name);
}
