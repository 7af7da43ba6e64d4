import { DataKey, newEtagKey, RootKey } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';

const KEYS = { old: Buffer.alloc(32, 1), new: Buffer.alloc(32, 2) };
type Names = readonly (keyof typeof KEYS)[];

function rootKeyOf(held: Names, needed: readonly string[] | null): RootKey {
  const documents = new Map(needed && [['root-key/cluster', JSON.stringify({ needed })]]);
  const access = { view: { documents: () => documents } } as unknown as DocumentAccess;
  return new RootKey(
    access,
    held.length === 0 ? null : Buffer.concat(held.map((name) => KEYS[name])),
  );
}

const encryptionKeysOf = (held: Names, needed: Names | null): Buffer =>
  rootKeyOf(held, needed && rootKeyOf(needed, null).held).encryptionKeys();

it.each<[Names, Names | null, Names]>([
  [['new', 'old'], ['old'], ['old']],
  [
    ['old', 'new'],
    ['new', 'old'],
    ['new', 'old'],
  ],
  [['new'], null, ['new']],
])('R1: a node with %j, in a cluster that needs %j, encrypts with %j', (held, needed, expected) => {
  expect(encryptionKeysOf(held, needed)).toEqual(Buffer.concat(expected.map((name) => KEYS[name])));
});

it.each<[Names, Names | null]>([
  [['new'], ['old']],
  [['new'], ['new', 'old']],
  [[], null],
])('R2: a node with %j, in a cluster that needs %j, encrypts nothing', (held, needed) => {
  expect(() => encryptionKeysOf(held, needed)).toThrow('KMS_UNAVAILABLE');
});

it.each(['SSE-KMS', 'DSSE-KMS'] as const)('E-5: an opaque ETag of %s hides the MD5', (mode) => {
  const md5 = 'd41d8cd98f00b204e9800998ecf8427e';
  const key = DataKey.create('b/k', mode, newEtagKey());

  expect(key.etagOf(md5)).toMatch(/^(?!d41d8cd9)[0-9a-f]{32}$/);
  expect(key.md5Of(key.etagOf(md5))).toBe(md5);
  expect(DataKey.create('b/k', mode, null).etagOf(md5)).toBe(md5);
  expect(JSON.stringify(key)).toBe('{"name":"b/k"}');
});
