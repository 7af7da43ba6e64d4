import { generateKeyPairSync, hash, sign } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

import { listenOn, portOf } from '@azimuth/common';

export const CLIENT = { clientId: 'console', clientSecret: 'a secret of the client' };

/**
 * An OpenID provider at which `subject` is always signed in. It checks the secret and PKCE.
 *
 * @param overrides replace claims of its ID tokens
 */
export async function startProvider(subject: string, overrides: object = {}) {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  let asked = new URLSearchParams();
  const idToken = (): string => {
    const claims = {
      iss: issuer,
      sub: subject,
      aud: CLIENT.clientId,
      nonce: asked.get('nonce'),
      iat: Math.round(Date.now() / 1_000),
      exp: Math.round(Date.now() / 1_000) + 300,
      ...overrides,
    };
    const content = [{ alg: 'RS256' }, claims]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    return `${content}.${sign('sha256', Buffer.from(content), privateKey).toString('base64url')}`;
  };
  const server = createServer(({ url = '', headers }, response) => {
    const { pathname, searchParams } = new URL(url, issuer);
    if (pathname === '/authorize') {
      asked = searchParams;
      response
        .writeHead(302, {
          location: `${asked.get('redirect_uri')!}?code=c&state=${asked.get('state')!}`,
        })
        .end();
    } else if (pathname === '/token') {
      void text(response.req).then((body) => {
        const form = new URLSearchParams(body);
        const verifier = form.get('code_verifier') ?? '';
        const isClient =
          decodeURIComponent(atob(headers.authorization!.slice(6))) ===
          Object.values(CLIENT).join(':');
        const isGood =
          isClient &&
          form.get('redirect_uri') === asked.get('redirect_uri') &&
          hash('sha256', verifier, 'base64url') === asked.get('code_challenge');
        const tokens = { access_token: 'unused', token_type: 'Bearer', id_token: idToken() };
        response.writeHead(isGood ? 200 : 400).end(JSON.stringify(tokens));
      });
    } else {
      response.end(
        JSON.stringify({
          issuer,
          authorization_endpoint: `${issuer}/authorize`,
          token_endpoint: `${issuer}/token`,
        }),
      );
    }
  });
  await listenOn(server, { host: '127.0.0.1', port: 0 });
  const issuer = `http://127.0.0.1:${portOf(server)}`;
  const jwks = { keys: [{ ...publicKey.export({ format: 'jwk' }), alg: 'RS256' }] };
  return { issuer, jwks, close: () => server.close() };
}
