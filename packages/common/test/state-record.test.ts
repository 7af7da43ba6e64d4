import { decodeStateRecord, encodeStateRecord } from '../src/files/state-record';

const FIELDS = { name: 'a', epoch: 10, disks: [{ path: '/mnt/ä' }], cluster: null };

it.each([0, 2])('decodes a record with the indent %d', (indent) => {
  const text = encodeStateRecord({ ...FIELDS, absent: undefined }, { indent });
  expect(decodeStateRecord(Buffer.from(text))).toStrictEqual(FIELDS);
});

it.each([false, true])(
  'lets no flipped bit change a field (optional checksum: %s)',
  (isChecksumOptional) => {
    const text = encodeStateRecord(FIELDS, { indent: 2 });
    for (let bit = 0; bit < 8 * Buffer.byteLength(text); bit++) {
      const bytes = Buffer.from(text);
      bytes[bit >> 3]! ^= 1 << (bit % 8);
      expect(decodeStateRecord(bytes, { isChecksumOptional }) ?? FIELDS).toMatchObject(FIELDS);
    }
  },
);

it('accepts plain JSON only where the checksum is optional', () => {
  const bytes = Buffer.from(JSON.stringify(FIELDS));
  expect(decodeStateRecord(bytes)).toBeNull();
  expect(decodeStateRecord(bytes, { isChecksumOptional: true })).toEqual(FIELDS);
});

it.each(['', 'null', '{"a":1', '{"a":1,"checksum":null}'])('takes %j for corrupt', (text) => {
  expect(decodeStateRecord(Buffer.from(text), { isChecksumOptional: true })).toBeNull();
});
