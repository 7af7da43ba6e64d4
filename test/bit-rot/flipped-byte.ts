import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  writeSync,
} from 'node:fs';
import { join, relative } from 'node:path';

import type { Random } from '@azimuth/common';

/** A byte in a file in which the test has flipped one bit. */
export interface FlippedByte {
  readonly path: string;
  readonly offset: number;
  /** The value after the flip. */
  readonly value: number;
}

/** All files under `root` that are not empty, with paths relative to `root`. */
export function filesBelow(root: string): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((path) => statSync(path).size > 0)
    .map((path) => relative(root, path))
    .sort();
}

const ATTEMPTS_MAX = 10_000;

/** Flips one bit of a random byte that is not zero, because zeros are mostly holes and padding. */
export function flipByteOf(path: string, random: Random): FlippedByte {
  let offset = random.below(statSync(path).size);
  for (let attempt = 0; attempt < ATTEMPTS_MAX && byteAt(path, offset) === 0; attempt += 1) {
    offset = random.below(statSync(path).size);
  }
  const value = byteAt(path, offset) ^ (1 << random.below(8));
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.from([value]), 0, 1, offset);
  closeSync(file);
  return { path, offset, value };
}

/** True while the file still contains the flipped value, so nothing has replaced it. */
export function isStillFlipped({ path, offset, value }: FlippedByte): boolean {
  return existsSync(path) && statSync(path).size > offset && byteAt(path, offset) === value;
}

function byteAt(path: string, offset: number): number {
  const byte = Buffer.alloc(1);
  const file = openSync(path, 'r');
  readSync(file, byte, 0, 1, offset);
  closeSync(file);
  return byte.readUInt8(0);
}

/** The result of a flipped byte. */
export type FlipOutcome =
  /** The corruption was detected, and the original content was restored. */
  | 'repaired'
  /**
   * Nothing detected the corruption, because nothing reads the byte: it is in a hole, in a dead
   * record, or in data that a database has replaced.
   */
  | 'harmless'
  /** The corruption stayed in data that will be read at some time. */
  | 'unnoticed'
  /** Wrong bytes were served, or data was silently missing. */
  | 'WRONG';
