import fc from 'fast-check';

import { codePoints, ONE, SearchedText } from '../../../src/access/policy/searched-text';
import type { PatternRun } from '../../../src/access/policy/searched-text';

function runsOf(pattern: string): PatternRun[] {
  return pattern
    .split('*')
    .map((run) => codePoints(run).map((point) => (point === 0x3f ? ONE : point)));
}

/** The definition of a match. It takes exponential time, but it is obviously correct. */
function isMatch(pattern: readonly string[], text: readonly string[]): boolean {
  const [character, ...rest] = pattern;
  if (character === undefined) return text.length === 0;
  if (character === '*') {
    return isMatch(rest, text) || (text.length > 0 && isMatch(pattern, text.slice(1)));
  }
  const isSame = character === '?' || character === text[0];
  return text.length > 0 && isSame && isMatch(rest, text.slice(1));
}

describe('a text in which patterns are looked for', () => {
  it('matches what the definition of * and ? matches', () => {
    const pattern = fc.array(fc.constantFrom('a', 'b', '\u{1F600}', '*', '?'), { maxLength: 9 });
    const text = fc.array(fc.constantFrom('a', 'b', '\u{1F600}'), { maxLength: 9 });
    // A bitmap word has 32 positions. The padding moves the match across word boundaries.
    const before = fc.integer({ min: 0, max: 70 }).map((count) => 'c'.repeat(count));
    fc.assert(
      fc.property(pattern, text, before, (wanted, characters, start) => {
        const searched = new SearchedText(start + characters.join(''));
        const expected = isMatch(wanted, characters);
        expect(searched.matches(runsOf(start + wanted.join('')))).toBe(expected);
        const anywhere = characters.some((_, from) =>
          isMatch([...wanted, '*'], characters.slice(from)),
        );
        const isFound = anywhere || isMatch([...wanted, '*'], []);
        expect(searched.matches(runsOf(`${start}*${wanted.join('')}*`))).toBe(isFound);
      }),
      { numRuns: 2000 },
    );
  });

  it.each([
    ['a star before every character', `${'*a'.repeat(500)}b*`],
    ['a long run', `*${'a'.repeat(500)}b*`],
    ['a run of question marks', `*${'?'.repeat(500)}b*`],
    ['a run of both', `*${'a?'.repeat(250)}b*`],
    ['many runs', `${'*a?a'.repeat(120)}*b*`],
    ['stars alone', `${'*'.repeat(1000)}b`],
  ])('takes few steps for %s', (_what, pattern) => {
    const text = new SearchedText('a'.repeat(1024));
    expect(text.matches(runsOf(pattern))).toBe(false);
    // The usual search with backtracking takes up to 500 × 1,024 steps.
    expect(text.steps).toBeLessThanOrEqual(pattern.length * (1024 / 32 + 2));
  });
});
