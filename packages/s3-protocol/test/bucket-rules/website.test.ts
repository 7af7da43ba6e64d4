import { configuredRedirect } from '@azimuth/s3-protocol';
import type { RoutingRule, WebsiteConfiguration } from '@azimuth/s3-protocol';

const AT = { scheme: 'http', host: 'site.test:80', basePath: '/', key: 'docs/a b' } as const;
const PAGES: WebsiteConfiguration = {
  redirectAll: null,
  indexSuffix: 'index.html',
  errorKey: null,
  routingRules: [],
};

function rule(
  condition: RoutingRule['condition'],
  redirect: Partial<RoutingRule['redirect']>,
): RoutingRule {
  return {
    condition,
    redirect: {
      hostName: null,
      protocol: null,
      statusCode: null,
      replaceKeyPrefixWith: null,
      replaceKeyWith: null,
      ...redirect,
    },
  };
}

describe('the redirect of a website (Q-3)', () => {
  const onPrefix = rule({ keyPrefix: 'docs/', errorCode: null }, { replaceKeyPrefixWith: 'd/' });
  const onError = rule({ keyPrefix: null, errorCode: 404 }, { hostName: 'other.test' });

  it.each([
    ['none without a rule', [], null, null],
    ['the first rule that applies', [onError, onPrefix], null, 'http://site.test:80/d/a%20b'],
    ['a rule for an error waits for it', [onError], null, null],
    ['a rule for an error', [onError], 404, 'http://other.test/docs/a%20b'],
    ['a rule for another error', [onError], 403, null],
  ] as const)('%s', (_name, routingRules, errorCode, location) => {
    const redirect = configuredRedirect({ ...PAGES, routingRules }, AT, errorCode);
    expect(redirect?.location ?? null).toBe(location);
  });

  it('RedirectAllRequestsTo keeps the key, and the scheme unless it names one', () => {
    const to = (protocol: string | null): string | undefined =>
      configuredRedirect({ ...PAGES, redirectAll: { hostName: 'new.test', protocol } }, AT, null)
        ?.location;
    expect([to(null), to('https')]).toEqual([
      'http://new.test/docs/a%20b',
      'https://new.test/docs/a%20b',
    ]);
  });
});
