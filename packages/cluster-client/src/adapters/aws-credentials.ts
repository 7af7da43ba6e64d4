import { StoreError } from '@azimuth/common';
import type { CredentialProvider } from '@azimuth/s3-protocol';

/** Timeout for STS calls. The SDK has none, and a hung call blocks all later requests. */
const STS_LIMITS = { requestTimeout: 10_000, throwOnRequestTimeout: true };

/**
 * The AWS credential chain of this process: variables, profiles, a web identity token, and the role
 * of the container or instance. The provider throws StoreError UNAVAILABLE when it finds no key.
 *
 * These credentials belong to the machine. Never use them for an endpoint or a bucket that came
 * from a request or from the metadata.
 *
 * @param env as in the AWS CLI, a key in these variables wins over `AWS_PROFILE`
 * @param profile wins over all variables
 * @see https://docs.aws.amazon.com/sdkref/latest/guide/standardized-credentials.html
 */
export function awsCredentialChain(
  env: Readonly<Record<string, string | undefined>> = process.env,
  profile?: string,
): CredentialProvider {
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = env;
  if (profile === undefined && accessKey && secretKey) {
    const sessionToken = env['AWS_SESSION_TOKEN'] || undefined;
    return () => Promise.resolve({ accessKey, secretKey, sessionToken });
  }
  let loaded: ReturnType<typeof loadChain> | undefined;
  return async () => {
    loaded ??= loadChain(profile);
    const chain = await loaded;
    const { accessKeyId, secretAccessKey, sessionToken } = await chain().catch(throwNotFound);
    return { accessKey: accessKeyId, secretKey: secretAccessKey, sessionToken };
  };
}

/** Loads the AWS SDK's default credential provider, which caches and renews credentials. */
async function loadChain(profile: string | undefined) {
  const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
  return defaultProvider({
    ...(profile !== undefined && { profile }),
    // Reread the profile files, so that a corrected profile needs no restart.
    ignoreCache: true,
    clientConfig: { requestHandler: STS_LIMITS },
  });
}

/** Throws UNAVAILABLE without the SDK's message, which could show roles and paths to tenants. */
function throwNotFound(cause: unknown): never {
  const hint = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use an AWS profile or role';
  throw new StoreError('UNAVAILABLE', { reason: 'found no AWS credentials', hint }, cause);
}
