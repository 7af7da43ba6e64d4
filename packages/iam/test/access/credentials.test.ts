import {
  clusterRootPrincipal,
  singleCredentialStore,
} from '../../src/access/principals/credentials';

describe('credentials of the configuration', () => {
  it('knows one key, and its account outlives the key', () => {
    const principal = clusterRootPrincipal('cluster');
    const store = singleCredentialStore({ accessKeyId: 'A', secretKey: 's', principal });

    expect(store.lookup('A', null)?.principal).toEqual(clusterRootPrincipal('cluster'));
    expect(store.lookup('B', null)).toBeNull();
    expect(store.lookup('__proto__', null)).toBeNull();
    expect(() => store.lookup('A', 'token')).toThrow();
    expect(clusterRootPrincipal('other').accountId).not.toBe(principal.accountId);
  });
});
