import { decodeRecord, encodeRecord } from '../src/codec';

const SPECIAL_NAMES = [...Object.getOwnPropertyNames(Object.prototype), 'toJSON', 'then', 'length'];

describe('the codec of records', () => {
  it.each(SPECIAL_NAMES)('keeps the name %s as data, beside every other one', (name) => {
    for (const other of SPECIAL_NAMES) {
      const tags = Object.fromEntries([name, other].map((each) => [each, `of ${each}`]));
      const bytes = encodeRecord([{ tags, inline: Buffer.from('bytes') }]);
      for (const input of [bytes, new Uint8Array(bytes)]) {
        const [decoded] = decodeRecord(input) as [{ tags: object }];
        expect(Object.entries(decoded.tags)).toEqual(Object.entries(tags));
        expect(encodeRecord([decoded]).toString('hex')).toBe(bytes.toString('hex'));
      }
    }
  });
});

it('lets no small result keep the memory of a large one', () => {
  const large = Buffer.alloc(1024 * 1024, 7);
  const [first, small] = [encodeRecord(large), encodeRecord('small')];
  expect(small.buffer.byteLength).toBeLessThan(large.length);
  expect(large.equals(decodeRecord(first) as Buffer)).toBe(true);
  expect(decodeRecord(small)).toBe('small');
});
