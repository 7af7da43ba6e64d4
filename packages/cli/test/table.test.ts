import { renderTable } from '../src/output/table';

it('renders any number of rows, and pads none of them to one long cell', () => {
  const rows = [['x'.repeat(1_000), 'y'], ...Array<string[]>(150_000).fill(['a', 'b'])];
  expect(renderTable(['A', 'B'], rows).at(-1)).toBe('a  b');
});
