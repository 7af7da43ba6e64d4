import { Roster } from '../src/limits/roster';

it('keeps the order of arrival, whoever leaves and however often', () => {
  const roster = new Roster<{ readonly name: string }>();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => roster.add({ name }));
  const names = (): string =>
    `${roster.size}${roster
      .items()
      .map(({ name }) => name)
      .join('')}`;
  b!();
  b!();
  expect(names()).toBe('2ac');
  c!();
  roster.add({ name: 'd' });
  a!();
  expect(names()).toBe('1d');
});
