import { assert, StoreError } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';

import type { BodyDigests } from './checksums/checksum';

/** The error for a source that delivered more or fewer bytes than it announced. */
export function wrongLength(sizeBytes: number): StoreError {
  return new StoreError('INVALID_ARGUMENT', { reason: 'body of another length', sizeBytes });
}

/** Fills `target` with all bytes of a source, and adds them to the digests. */
export async function readExactly(
  source: ByteSource,
  target: Uint8Array,
  digests: BodyDigests,
): Promise<void> {
  let received = 0;
  let isOpen = true;
  try {
    await source.readInto((chunk) => {
      assert(isOpen, 'a source pushed after its end');
      if (received + chunk.length > target.length) throw wrongLength(target.length);
      target.set(chunk, received);
      digests.update(chunk);
      received += chunk.length;
      return undefined;
    });
  } finally {
    isOpen = false;
  }
  if (received !== target.length) throw wrongLength(target.length);
}
