import type { Random } from '@azimuth/common';

const DAY_MS = 86_400_000;
/** Names that mean something to JavaScript or to an encoder. */
const PROPERTY_NAMES = [
  'constructor',
  'toJSON',
  '__proto__',
  'hasOwnProperty',
  'toString',
  'then',
  'length',
  '0',
];
const ODD_TEXTS = [
  '',
  ' ',
  'null',
  '\0',
  '\r\n',
  '\ud800',
  'é',
  '😀',
  '😀'.repeat(128),
  '😀'.repeat(255),
  '&<"',
  'x'.repeat(257),
  'x'.repeat(3_000),
];
const ODD_NUMBERS = [
  0,
  -1,
  1.5,
  1e12,
  2 ** 31,
  2 ** 48,
  2_048e12,
  2_048e12 + 4,
  8.64e15,
  2 ** 53 - 1,
  2 ** 53,
  1e308,
];

/** Chooses values that are mostly valid, so that requests get deep, and often at an edge. */
export class HostileValues {
  readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  pick<T>(...items: readonly T[]): T {
    return items[this.random.below(items.length)] as T;
  }

  /** Up to `countMax` values. */
  some<T>(countMax: number, make: () => T): T[] {
    return Array.from({ length: this.random.below(countMax + 1) }, make);
  }

  maybe<T extends object>(odds: number, make: () => T): T | null {
    return this.oneIn(odds) ? make() : null;
  }

  name(): string {
    return this.pick('a', 'b', ...PROPERTY_NAMES);
  }

  text(): string {
    return this.oneIn(10) ? this.pick(...ODD_TEXTS) : this.name();
  }

  number(usual: number): number {
    return this.oneIn(10) ? this.pick(...ODD_NUMBERS) : usual;
  }

  /** Picks one of a few timestamps, so that versions collide. */
  timeMs(): number {
    const hourMs = Date.now() - (Date.now() % 3_600_000);
    return this.number(hourMs + this.pick(0, 1, 2, -DAY_MS, DAY_MS - 1, 400 * DAY_MS));
  }

  dictionary<T>(value: () => T): Record<string, T> {
    return Object.fromEntries(this.some(3, () => [this.text(), value()]));
  }

  /** The JSON of `value`. Sometimes one of its objects gets a strange field. */
  json(value: object): string {
    const text = JSON.stringify(value);
    if (!this.oneIn(8)) return text;
    const depth = this.pick(1, 100, 3_000);
    const strange = this.pick(
      'null',
      '{}',
      '1e999',
      '"\\ud800"',
      '['.repeat(depth) + ']'.repeat(depth),
    );
    const at = this.pick(...Array.from(text.matchAll(/\{(?=")/g), ({ index }) => index + 1), 1);
    return `${text.slice(0, at)}"${this.name()}":${strange},${text.slice(at)}`;
  }

  /** An XML element around text that may need character references. */
  element(name: string, text: string | number = this.text()): string {
    const escaped = String(text).replace(/[^\w .:/-]/gu, (each) => `&#${each.codePointAt(0)!};`);
    return `<${name}>${escaped}</${name}>`;
  }
}
