import { createHash } from 'node:crypto';

import { required } from '@azimuth/common';
import { HAS_SIMD } from '@azimuth/erasure';
import type { ChecksumAlgorithm } from '@azimuth/records';
import { crc32, crc32c } from '@node-rs/crc32';

import { crc64 } from './crc64';
import { Md5Lanes } from './md5-lanes';
import { openXxHash } from './xx-hash';

const LANE_BYTES_MIN = 256 * 1024;

let lanes: Md5Lanes | undefined;
/** The newest unfinished MD5 of a large body. While set, further ones use multi-buffer SIMD. */
let latest: Digest | null = null;

interface Digest {
  update(bytes: Uint8Array): void;
  finish(): Buffer | Promise<Buffer>;
}

/** Computes all digests of a body in one pass, while each piece is still in the CPU cache. */
export class BodyDigests {
  readonly #digests: ReadonlyMap<ChecksumAlgorithm, Digest>;

  private constructor(digests: ReadonlyMap<ChecksumAlgorithm, Digest>) {
    this.#digests = digests;
  }

  /** @param sizeBytes the expected size of the body; only a hint for choosing an implementation */
  static async open(algorithms: Iterable<ChecksumAlgorithm>, sizeBytes = 0): Promise<BodyDigests> {
    const digests = new Map<ChecksumAlgorithm, Digest>();
    for (const name of new Set(algorithms)) digests.set(name, await OPENERS[name](sizeBytes));
    return new BodyDigests(digests);
  }

  update(bytes: Uint8Array): void {
    for (const digest of this.#digests.values()) digest.update(bytes);
  }

  /** The raw digests. Numeric ones are big-endian. */
  async finish(): Promise<ReadonlyMap<ChecksumAlgorithm, Buffer>> {
    const results = new Map<ChecksumAlgorithm, Buffer>();
    for (const [name, digest] of this.#digests) results.set(name, await digest.finish());
    return results;
  }
}

const OPENERS: Record<ChecksumAlgorithm, (sizeBytes: number) => Digest | Promise<Digest>> = {
  MD5: (sizeBytes) =>
    sizeBytes < LANE_BYTES_MIN || !HAS_SIMD ? hashDigest('md5') : largeMd5Digest(),
  SHA1: () => hashDigest('sha1'),
  SHA256: () => hashDigest('sha256'),
  SHA512: () => hashDigest('sha512'),
  CRC32: () => crcDigest(crc32),
  CRC32C: () => crcDigest(crc32c),
  CRC64NVME: crc64Digest,
  XXHASH64: () => openXxHash('XXHASH64'),
  XXHASH3: () => openXxHash('XXHASH3'),
  XXHASH128: () => openXxHash('XXHASH128'),
};

/** Starts an MD5 digest: with OpenSSL, or with multi-buffer SIMD if another is in progress. */
function largeMd5Digest(): Digest {
  const digest = latest === null ? hashDigest('md5') : (lanes ??= new Md5Lanes()).open();
  latest = digest;
  return {
    update: (bytes) => digest.update(bytes),
    finish() {
      if (latest === digest) latest = null;
      return digest.finish();
    },
  };
}

function hashDigest(name: string): Digest {
  const hash = createHash(name);
  return {
    update: (bytes) => void hash.update(bytes),
    finish: () => hash.digest(),
  };
}

function crcDigest(step: (bytes: Uint8Array, crc: number) => number): Digest {
  let crc = 0;
  return {
    update(bytes) {
      crc = step(bytes, crc);
    },
    finish() {
      const bytes = Buffer.alloc(4);
      bytes.writeUInt32BE(crc);
      return bytes;
    },
  };
}

function crc64Digest(): Digest {
  let crc = 0n;
  return {
    update(bytes) {
      crc = crc64(bytes, crc);
    },
    finish() {
      const bytes = Buffer.alloc(8);
      bytes.writeBigUInt64BE(crc);
      return bytes;
    },
  };
}

/** Computes one digest of a small buffer. Numeric digests, such as CRCs, are big-endian. */
export async function digestBytes(
  algorithm: ChecksumAlgorithm,
  bytes: Uint8Array,
): Promise<Buffer> {
  const digests = await BodyDigests.open([algorithm]);
  digests.update(bytes);
  return required((await digests.finish()).get(algorithm), 'digest');
}
