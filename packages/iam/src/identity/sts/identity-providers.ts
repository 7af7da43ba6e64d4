import type { IdentitySnapshot } from '@azimuth/cluster-client';
import { StoreError, trustedAuthorities } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { OidcProviderRecord } from '@azimuth/records';
import * as z from 'zod';

import type { FetchRules } from '../adapters/fetch-provider-document';
import { IssuerKeys } from './issuer-keys';
import type { IssuerKeysOptions } from './issuer-keys';
import { parseJsonWebKeys } from './json-web-keys';
import { isLoopbackAddress, isPublicAddress } from './provider-address';
import type { TokenIssuer, UnverifiedToken } from './web-identity-token';

const ISSUERS_MAX = 16;
const FILE_BYTES_MAX = 1024 * 1024;

/** The configured OpenID providers. Their signing keys are fetched unless given here. */
export const tokenIssuersSchema = z
  .array(
    z
      .strictObject({
        issuer: z.string().regex(/^https?:\/\/[A-Za-z0-9._~:/-]+$/),
        /** Accepted `aud` claims, unless the account has registered this provider in IAM. */
        clientIds: z.array(z.string().min(1).max(255)).max(100).default([]),
        /** A JSON Web Key Set, here or in a file. A reload reads the file again. */
        jwks: z.unknown().optional(),
        jwksFile: z.string().min(1).optional(),
      })
      .refine(
        ({ jwks, jwksFile }) => jwks === undefined || jwksFile === undefined,
        'either jwks or jwksFile',
      ),
  )
  .max(ISSUERS_MAX)
  .refine(
    (issuers) => new Set(issuers.map(({ issuer }) => issuer)).size === issuers.length,
    'an issuer is given twice',
  );

export interface IdentityProviderSettings {
  readonly oidc: z.infer<typeof tokenIssuersSchema>;
  /** PEM file of authorities to trust, in addition to those of Node.js. */
  readonly oidcAuthorities?: string | undefined;
  /** Any provider may be on a loopback address, and may use `http:` there. This is for tests. */
  readonly oidcLoopbackHttp: boolean;
}

type Loaded = ReturnType<typeof load>;

/**
 * The issuers whose tokens AssumeRoleWithWebIdentity accepts. Issuers from the settings are valid
 * for the roles of every account. Issuers that an account has registered are valid for its own
 * roles. Signing keys are never fetched from an unknown issuer that a token names.
 */
export class IdentityProviders {
  readonly #files: FileSystem;
  readonly #settings: IdentityProviderSettings;
  readonly #keys: IssuerKeys;
  #loaded: Loaded;

  /** @throws StoreError INVALID_ARGUMENT with the name of the unusable setting. */
  constructor(
    settings: IdentityProviderSettings,
    parts: IssuerKeysOptions & { readonly files: FileSystem },
  ) {
    this.#files = parts.files;
    this.#settings = settings;
    this.#keys = new IssuerKeys(parts);
    this.#loaded = load(this.#files, settings);
  }

  /** Rereads the JWKS and CA files. @throws StoreError INVALID_ARGUMENT, and keeps the old keys */
  reload(): void {
    this.#loaded = load(this.#files, this.#settings);
  }

  /**
   * Returns a token's issuer with its keys, or null if neither settings nor account have it.
   *
   * @param accountId the account of the role to assume.
   * @throws QueryError IDPCommunicationError
   */
  async issuerOf(
    { header, payload: { iss: issuer } }: UnverifiedToken,
    accountId: string,
    snapshot: IdentitySnapshot,
  ): Promise<TokenIssuer | null> {
    const registered = this.#registered(issuer, accountId, snapshot);
    const configured = this.#loaded.issuers.find((each) => each.issuer === issuer);
    const clientIds = registered?.clientIds ?? configured?.clientIds;
    if (clientIds === undefined) return null;
    const url = registered?.url ?? withoutScheme(issuer);
    if (configured?.keys != null) return { issuer, url, clientIds, keys: configured.keys };
    // To prevent SSRF, only providers in the operator's settings skip the address filter.
    const isOfOperator = configured !== undefined;
    const rules: FetchRules = {
      allowsAddress: (address) => isOfOperator || this.#isForAccounts(address),
      allowsLoopbackHttp: this.#settings.oidcLoopbackHttp,
      authorities: this.#loaded.authorities,
      thumbprints: isOfOperator ? [] : (registered?.thumbprints ?? []),
    };
    const fetched = { issuer, accountId: isOfOperator ? '' : accountId, rules };
    const keys = await this.#keys.keysOf(fetched, header.kid ?? null);
    return { issuer, url, clientIds, keys };
  }

  #registered(
    issuer: string,
    accountId: string,
    snapshot: IdentitySnapshot,
  ): OidcProviderRecord | null {
    if (!issuer.startsWith('https://') && !this.#settings.oidcLoopbackHttp) return null;
    // IAM stores the names of providers without a final slash.
    const url = withoutScheme(issuer).replace(/\/$/, '');
    const provider = snapshot.get('oidc-provider', identityName(accountId, url));
    // Letter case does not matter in names of IAM, but it does in URLs.
    return provider?.url === url ? provider : null;
  }

  #isForAccounts(address: string): boolean {
    const isTest = this.#settings.oidcLoopbackHttp && isLoopbackAddress(address);
    return isTest || isPublicAddress(address);
  }
}

function withoutScheme(issuer: string): string {
  return issuer.replace(/^https?:\/\//, '');
}

function load(
  files: FileSystem,
  { oidc, oidcAuthorities, oidcLoopbackHttp }: IdentityProviderSettings,
) {
  const issuers = oidc.map(({ issuer, clientIds, jwks, jwksFile }) =>
    naming({ issuer }, () => {
      const document =
        jwksFile === undefined ? jwks : (JSON.parse(readText(files, jwksFile)) as unknown);
      const isReachable = issuer.startsWith('https:') || oidcLoopbackHttp;
      if (document === undefined && !isReachable) {
        throw new StoreError('INVALID_ARGUMENT', { oidc: 'http: needs oidcLoopbackHttp' });
      }
      // Without configured keys, they are fetched later through OpenID Connect discovery.
      const keys = document === undefined ? null : parseJsonWebKeys(document);
      return { issuer, clientIds, keys };
    }),
  );
  const authorities =
    oidcAuthorities === undefined
      ? null
      : naming({ oidcAuthorities }, () => trustedAuthorities(readText(files, oidcAuthorities)));
  return { issuers, authorities };
}

/** Runs `read`, and rethrows any error as StoreError INVALID_ARGUMENT with `what` as detail. */
function naming<T>(what: Readonly<Record<string, string>>, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const detail = error instanceof StoreError ? error.detail : { file: 'cannot be read' };
    throw new StoreError('INVALID_ARGUMENT', { ...detail, ...what }, error);
  }
}

function readText(files: FileSystem, path: string): string {
  if (files.statSync(path).sizeBytes > FILE_BYTES_MAX) {
    throw new StoreError('INVALID_ARGUMENT', { file: 'too large' });
  }
  return files.readFileSync(path).toString();
}
