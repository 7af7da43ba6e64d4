import { lookUp, required } from '@azimuth/common';
import { Argument, Command } from 'commander';

import { expandAliases } from '../aliases';
import type { CliContext } from '../cli-context';

const COMPLETE_COMMAND = 'azimuth completion words --';
/** Completion script by shell. Each queries the binary for candidates, and falls back to files. */
const SCRIPTS = {
  bash: `_azimuth() {
  COMPREPLY=($(compgen -W "$("\${COMP_WORDS[0]}" completion words -- "\${COMP_WORDS[@]:1:COMP_CWORD-1}")" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _azimuth azimuth`,
  zsh: `_azimuth() {
  compadd -- $(\${words[1]} completion words -- \${words[2,CURRENT-1]}) || _files
}
compdef _azimuth azimuth`,
  fish: `complete -c azimuth -a '(${COMPLETE_COMMAND} (commandline -opc)[2..-1])'`,
};

export function completionCommand(program: Command, { print }: CliContext): Command {
  const command = new Command('completion')
    .summary('print the script for completion in bash, zsh or fish')
    .description('For example, add `source <(azimuth completion bash)` to ~/.bashrc.')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    .action((shell: string) => print(required(lookUp(SCRIPTS, shell), 'script')));
  command
    .command('words [words...]', { hidden: true })
    .action((words: readonly string[]) => print(wordsAfter(program, words).join('\n')));
  return command;
}

/** The commands, options and choices that can follow some words of a command line. */
export function wordsAfter(program: Command, words: readonly string[]): readonly string[] {
  const command = expandAliases(words).reduce(
    (above, word) => above.commands.find((each) => each.name() === word) ?? above,
    program,
  );
  const help = command.createHelp();
  const options = help.visibleOptions(command);
  const open = options.find(
    ({ long, required: takesValue }) => long === words.at(-1) && takesValue,
  );
  if (open !== undefined) return open.argChoices ?? [];
  return [
    ...help.visibleCommands(command).map((each) => each.name()),
    ...command.registeredArguments.flatMap(({ argChoices = [] }) => argChoices),
    ...options.flatMap(({ long = [] }) => long),
  ];
}
