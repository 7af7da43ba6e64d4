import type { OidcProviderRecord } from '@azimuth/records';
import { textElement } from '@azimuth/s3-protocol';

import { oidcProviderArn, parseIamArn } from '../../../access/principals/arn';
import { dateElement, memberList, textList } from '../../query/query-document';
import { QueryError } from '../../query/query-error';
import { response, done } from '../iam-action';
import type { IamActions, IamCall } from '../iam-action';
import { tagsElement } from '../iam-elements';
import { requireQuota, tagConditions, tagsOf } from '../iam-input';
import { ARN, CLIENT_IDS_MAX, OIDC_PROVIDERS_MAX, THUMBPRINTS_MAX } from '../iam-limits';

const URL_RULE = { lengthMax: 255, pattern: /^https:\/\/[A-Za-z0-9._~:/-]+$/ };
const HTTP_URL_RULE = { lengthMax: 255, pattern: /^https?:\/\/[A-Za-z0-9._~:/-]+$/ };
const CLIENT_ID = { lengthMax: 255 };
const THUMBPRINT = /^[0-9A-Fa-f]{40}$/;

export const providerArnOf = ({ parameters }: IamCall): string =>
  parameters.requiredText('OpenIDConnectProviderArn', ARN);

export const OIDC_PROVIDER_ACTIONS: IamActions = {
  CreateOpenIDConnectProvider: {
    resource: (call) => oidcProviderArn({ accountId: call.account.accountId, url: urlOf(call) }),
    conditions: tagConditions,
    run(call) {
      const { account, parameters, nowMs } = call;
      const url = urlOf(call);
      if (account.get('oidc-provider', url) !== null) {
        const message = `Provider with url https://${url} already exists.`;
        throw new QueryError('EntityAlreadyExists', message);
      }
      requireQuota(
        account.list('oidc-provider').length,
        OIDC_PROVIDERS_MAX,
        'OpenIdConnectProviders',
      );
      const provider: OidcProviderRecord = {
        accountId: account.accountId,
        url,
        clientIds: clientIdsOf(parameters),
        thumbprints: thumbprintsOf(parameters),
        createdMs: nowMs,
        tags: tagsOf(parameters),
      };
      const arn = textElement('OpenIDConnectProviderArn', oidcProviderArn(provider));
      return response([arn, tagsElement(provider.tags)], account.put(provider));
    },
  },
  GetOpenIDConnectProvider: {
    resource: providerArnOf,
    run(call) {
      const { url, clientIds, thumbprints, createdMs, tags } = requireProvider(call);
      return response([
        textElement('Url', url),
        textList('ClientIDList', clientIds),
        textList('ThumbprintList', thumbprints),
        dateElement('CreateDate', createdMs),
        tagsElement(tags),
      ]);
    },
  },
  ListOpenIDConnectProviders: {
    resource: ({ account }) => oidcProviderArn({ accountId: account.accountId, url: '' }),
    run({ account }) {
      const members = account
        .list('oidc-provider')
        .map((provider) => [textElement('Arn', oidcProviderArn(provider))]);
      return response([memberList('OpenIDConnectProviderList', members)]);
    },
  },
  DeleteOpenIDConnectProvider: {
    resource: providerArnOf,
    run: (call) => done(call.account.remove(requireProvider(call))),
  },
  AddClientIDToOpenIDConnectProvider: {
    resource: providerArnOf,
    run(call) {
      const provider = requireProvider(call);
      const clientId = call.parameters.requiredText('ClientID', CLIENT_ID);
      if (provider.clientIds.includes(clientId)) return done();
      requireQuota(provider.clientIds.length, CLIENT_IDS_MAX, 'ClientIdsPerOpenIdConnectProvider');
      return done(call.account.put({ ...provider, clientIds: [...provider.clientIds, clientId] }));
    },
  },
  RemoveClientIDFromOpenIDConnectProvider: {
    resource: providerArnOf,
    run(call) {
      const provider = requireProvider(call);
      const clientId = call.parameters.requiredText('ClientID', CLIENT_ID);
      const clientIds = provider.clientIds.filter((each) => each !== clientId);
      return done(call.account.put({ ...provider, clientIds }));
    },
  },
  UpdateOpenIDConnectProviderThumbprint: {
    resource: providerArnOf,
    run(call) {
      const thumbprints = thumbprintsOf(call.parameters);
      return done(call.account.put({ ...requireProvider(call), thumbprints }));
    },
  },
};

/** Returns the provider that a call names. @throws QueryError NoSuchEntity */
export function requireProvider(call: IamCall): OidcProviderRecord {
  const arn = providerArnOf(call);
  const parsed = parseIamArn(arn);
  const isHere = parsed?.type === 'oidc-provider' && parsed.accountId === call.account.accountId;
  const provider = isHere
    ? call.account.get('oidc-provider', `${parsed.path.slice(1)}${parsed.name}`)
    : null;
  if (provider !== null) return provider;
  throw new QueryError('NoSuchEntity', `OpenIDConnect Provider not found for arn ${arn}`);
}

/** Returns the URL without scheme and final slash. This is the name of a provider. */
function urlOf({ parameters, allowsHttpProviders }: IamCall): string {
  const url = parameters.requiredText('Url', allowsHttpProviders ? HTTP_URL_RULE : URL_RULE);
  return url.replace(/^https?:\/\//, '').replace(/\/+$/, '');
}

function clientIdsOf(parameters: IamCall['parameters']): readonly string[] {
  const clientIds = parameters.list('ClientIDList');
  if (clientIds.length > CLIENT_IDS_MAX) {
    requireQuota(clientIds.length, CLIENT_IDS_MAX, 'ClientIdsPerOpenIdConnectProvider');
  }
  if (clientIds.some((id) => id === '' || id.length > CLIENT_ID.lengthMax)) {
    throw new QueryError('InvalidInput', 'A client id has 1 to 255 characters.');
  }
  return [...new Set(clientIds)];
}

function thumbprintsOf(parameters: IamCall['parameters']): readonly string[] {
  const thumbprints = parameters.list('ThumbprintList');
  if (thumbprints.length > THUMBPRINTS_MAX) {
    throw new QueryError('InvalidInput', 'Thumbprint list must contain fewer than 5 entries.');
  }
  if (!thumbprints.every((each) => THUMBPRINT.test(each))) {
    throw new QueryError('InvalidInput', 'Thumbprints have 40 hexadecimal digits.');
  }
  return thumbprints;
}
