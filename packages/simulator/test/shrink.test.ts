import { shrink } from '../src/shrink';

const STEPS = Array.from({ length: 50 }, (_, index) => index);

it.each([[[]], [[0]], [[49]], [[3, 17, 41]]])(
  'keeps only the steps %j that a failure needs',
  async (needed: number[]) => {
    const stillFails = (steps: readonly number[]) =>
      Promise.resolve(needed.every((step) => steps.includes(step)));
    expect(await shrink(STEPS, stillFails, () => true)).toEqual(needed);
  },
);

it('returns the smallest failing schedule so far when its budget ends', async () => {
  let left = 1;
  expect(
    await shrink(
      STEPS,
      () => Promise.resolve(true),
      () => left-- > 0,
    ),
  ).toHaveLength(25);
});
