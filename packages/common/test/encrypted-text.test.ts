import { NODE_CONFIG_SHAPE, decryptText, encryptText, systemRandom } from '@azimuth/common';

const key = systemRandom.bytes(32);
const ciphertext = encryptText(key, 'target:a', 'the secret €');

describe('sealed text', () => {
  it('opens with the same key and purpose', () => {
    expect(decryptText(key, 'target:a', ciphertext)).toBe('the secret €');
    expect(decryptText(key, 'target:a', encryptText(key, 'target:a', ''))).toBe('');
  });

  it('differs each time, so that equal secrets do not look equal', () => {
    expect(encryptText(key, 'target:a', 'the secret €')).not.toBe(ciphertext);
  });

  it('does not open for another purpose or with another key', () => {
    expect(() => decryptText(key, 'target:b', ciphertext)).toThrow('cannot be decrypted');
    expect(() => decryptText(systemRandom.bytes(32), 'target:a', ciphertext)).toThrow(
      'cannot be decrypted',
    );
  });

  it('does not open when any byte was changed or is missing', () => {
    const bytes = Buffer.from(ciphertext, 'base64url');
    const open =
      (changed: Buffer): unknown =>
      () =>
        decryptText(key, 'target:a', changed.toString('base64url'));
    for (let i = 0; i < bytes.length; i += 1) {
      const changed = Buffer.from(bytes);
      changed[i]! ^= 1;
      expect(open(changed)).toThrow('INVALID_ARGUMENT');
      expect(open(bytes.subarray(0, i))).toThrow('INVALID_ARGUMENT');
    }
  });
});

describe('the setting rootKey', () => {
  it.each([
    ['32 bytes', key.toString('base64'), true],
    ['31 bytes', key.subarray(1).toString('base64'), false],
    ['33 bytes', Buffer.alloc(33).toString('base64'), false],
    ['hexadecimal', key.toString('hex'), false],
    ['nothing', '', false],
  ])('%s', (_, text, isAccepted) => {
    const parsed = NODE_CONFIG_SHAPE.rootKey.safeParse(text);
    expect(parsed.success).toBe(isAccepted);
    if (isAccepted) expect(parsed.data).toEqual(key);
  });
});
