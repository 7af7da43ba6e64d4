import { homedir } from 'node:os';

import { awsCredentialChain } from '@azimuth/cluster-client';
import { invalidArgument, lookUp } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import type { CliContext } from './cli-context';

export interface RemoteLocation {
  /** The endpoint URL. Default: from the AWS environment variables or the profile. */
  readonly endpoint?: string | undefined;
  readonly profile?: string | undefined;
}

/**
 * Finds endpoint, region, credentials and trusted certificates as the AWS tools do.
 *
 * @throws StoreError INVALID_ARGUMENT
 * @see https://docs.aws.amazon.com/sdkref/latest/guide/settings-reference.html
 */
export async function readAwsSettings(
  { endpoint, profile }: RemoteLocation,
  context: CliContext,
): Promise<S3Endpoint & { readonly ca: string | undefined }> {
  const { env, files } = context;
  const name = profile ?? env['AWS_PROFILE'] ?? 'default';
  const settings = lookUp(await readProfiles(context), name);
  const url = endpoint ?? awsEndpointOf(env) ?? settings?.['endpoint_url'];
  if (settings === undefined) refuseMissingProfile(profile, url, env);
  const caFile = env['AWS_CA_BUNDLE'] ?? settings?.['ca_bundle'];
  return {
    url: requireUrl(url),
    region: env['AWS_REGION'] ?? env['AWS_DEFAULT_REGION'] ?? settings?.['region'] ?? 'us-east-1',
    ca: caFile === undefined ? undefined : readCertificates(files, caFile),
    ...(await readCredentials(profile, env)),
  };
}

/** Parses the AWS profile files. If none exist, skips the SDK, whose I/O tests cannot simulate. */
async function readProfiles({ env, files }: CliContext) {
  const pathOf = (variable: string, usual: string): string =>
    (lookUp(env, variable) || usual).replace(/^~(?=\/)/, () => env['HOME'] || homedir());
  const paths = {
    configFilepath: pathOf('AWS_CONFIG_FILE', '~/.aws/config'),
    filepath: pathOf('AWS_SHARED_CREDENTIALS_FILE', '~/.aws/credentials'),
  };
  if (!Object.values(paths).some((path) => files.existsSync(path))) return undefined;
  return (await import('@smithy/core/config')).parseKnownFiles(paths);
}

/**
 * Call when the AWS profile was not found. Throws if the user asked for it by name, except through
 * `AWS_PROFILE` when the endpoint `url` is known anyway.
 */
function refuseMissingProfile(
  profile: string | undefined,
  url: string | undefined,
  env: CliContext['env'],
): void {
  const name = profile ?? (url === undefined ? env['AWS_PROFILE'] : undefined);
  if (name !== undefined) throw invalidArgument(`there is no AWS profile ${name}`);
}

export function awsEndpointOf(env: CliContext['env']): string | undefined {
  return env['AWS_ENDPOINT_URL_S3'] ?? env['AWS_ENDPOINT_URL'];
}

/** Resolves the AWS credential chain. @throws StoreError INVALID_ARGUMENT, which is not retried */
function readCredentials(profile: string | undefined, env: CliContext['env']) {
  const credentials = awsCredentialChain(env, profile);
  return credentials().catch(() => {
    const hint =
      'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a profile with --profile';
    throw invalidArgument('found no AWS credentials', hint);
  });
}

function requireUrl(text: string | undefined): string {
  const url = text !== undefined && URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`)
    return url.origin;
  const reason =
    text === undefined
      ? 'no endpoint is given'
      : 'the endpoint is not an http or https URL without a path';
  throw invalidArgument(reason, 'for example --endpoint http://127.0.0.1:9000');
}

function readCertificates(files: FileSystem, path: string): string {
  try {
    return files.readFileSync(path).toString();
  } catch {
    throw invalidArgument(`cannot read the certificates in ${path}`);
  }
}
