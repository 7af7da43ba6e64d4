import type { Command } from 'commander';

/** Adds the gateway flags, which override the settings file and the environment. */
export function addGatewayOptions(command: Command): Command {
  return command
    .option('--https-port <port>', 'also serve HTTPS on this port')
    .option('--https-certificate <file>', 'PEM file with the certificate chain')
    .option('--https-key <file>', 'PEM file with the private key')
    .option('--website-port <port>', 'serve buckets as websites on this port')
    .option('--identities <file>', 'JSON file with accounts and users; SIGHUP reloads it')
    .option(
      '--trusted-proxies <ranges>',
      'proxies whose X-Forwarded-For is trusted: 10.0.0.0/8,192.0.2.7',
    )
    .option('--buckets <names>', 'create these buckets at startup, unless they exist: a,b')
    .option('--minio-compatibility', 'accept requests that MinIO accepts and AWS rejects')
    .option('--allow-lock-without-digest', 'take locked uploads without a digest, as MinIO does')
    .option('--allow-signature-v2', 'accept Signature Version 2 in headers')
    .option('--refuse-presigned-v2', 'refuse Signature Version 2 in URLs and POST forms');
}

/** The flags of a command that runs nodes. Any flag not declared here overrides a setting. */
export interface RoleFlags extends Readonly<Record<string, unknown>> {
  readonly config?: string;
  readonly exitWithParent: boolean;
}

/** Converts command-line flags to settings, dropping `--config` and `--exit-with-parent`. */
export function settingsOf({
  identities,
  erasureProfile,
  ...flags
}: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  return {
    ...flags,
    identitiesFile: identities,
    profile: erasureProfile,
    config: undefined,
    exitWithParent: undefined,
  };
}
