import { explainSettings } from '@azimuth/server';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { renderTable } from '../output/table';
import { settingsOf } from './gateway-options';
import type { RoleFlags } from './gateway-options';
import { serverCommand } from './server';

export function configCommand(context: CliContext): CliCommand {
  const command = new CliCommand('config', context).description('inspect the settings of a server');
  const show = command
    .command('show')
    .summary('print each setting with its value and origin')
    .description(
      'Prints the settings that `azimuth server` would use with these flags and this ' +
        'environment. Secrets are redacted. It does not query a running server.',
    )
    .json();
  for (const option of serverCommand(context).options) show.addOption(option);
  show.action(async (options: RoleFlags) => {
    const flags = settingsOf({ ...options, json: undefined });
    const sources = { file: options.config, flags, env: context.env };
    const explained = await explainSettings(sources, context);
    await show.show([explained], () => render(explained));
  });
  return command;
}

function render({ settings, warnings }: Awaited<ReturnType<typeof explainSettings>>): string[] {
  const rows = settings.map(({ name, origin, value, isBootstrapOnly }) => {
    const text = renderValue(value);
    return [name, origin, isBootstrapOnly ? `${text} (bootstrap only)` : text];
  });
  return [
    ...renderTable(['SETTING', 'ORIGIN', 'VALUE'], rows),
    ...warnings.map(({ kind, setting, reason }) => `warning: ${setting} is ${kind}: ${reason}`),
  ];
}

function renderValue(value: unknown): string {
  if (value === null) return '-';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
