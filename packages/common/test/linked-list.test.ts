import { LinkedList } from '../src/linked-list';

it('keeps the order of arrival, whoever leaves and however often', () => {
  const list = new LinkedList<{ readonly name: string }>();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => list.add({ name }));
  const names = (): string =>
    `${list.size}${list
      .items()
      .map(({ name }) => name)
      .join('')}`;
  b!();
  b!();
  expect(names()).toBe('2ac');
  c!();
  list.add({ name: 'd' });
  a!();
  expect(names()).toBe('1d');
});
