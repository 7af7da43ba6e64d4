import { metadataService } from '@azimuth/rpc';
import fc from 'fast-check';

const { requestSerialize: encode, requestDeserialize: decode } = metadataService.Session;

describe('the frames of a session', () => {
  it('keep every safe id and every body, also an empty one', () => {
    const body = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
    fc.assert(
      fc.property(fc.array(fc.record({ id: fc.maxSafeNat(), body })), (frames) => {
        expect(decode(encode({ frames }))).toEqual({ frames });
      }),
    );
  });

  it('are refused when they are cut off', () => {
    const whole = encode({ frames: [{ id: 300, body: Buffer.alloc(200, 7) }] });
    for (let length = 1; length < whole.length; length += 1) {
      expect(() => decode(whole.subarray(0, length))).toThrow();
    }
  });

  it('may have fields of a later version', () => {
    const frames = [{ id: 5, body: Buffer.from('x') }];
    const later = Buffer.from([0x50, 0x96, 0x01, 0x5a, 0x02, 1, 2]);
    expect(decode(Buffer.concat([later, encode({ frames })]))).toEqual({ frames });
  });
});
