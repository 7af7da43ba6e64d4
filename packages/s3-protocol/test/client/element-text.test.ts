import { elementsOf } from '@azimuth/s3-protocol';

it.each([
  ['keeps the order', '<B>1</B><C>2</C><A><C>\n</C></A><B></B>', ['B 1', 'A <C>\n</C>', 'B ']],
  ['compares whole names', '<AB>1</AB>', []],
  ['does not look inside an element', '<A><B>1</B></A>', ['A <B>1</B>']],
  ['searches no further after an element that is not closed', '<B>1</B><A><B>2</B>', ['B 1']],
])('%s', (_rule, xml, found) => {
  expect(elementsOf(xml, 'A', 'B').map(({ name, content }) => `${name} ${content}`)).toEqual(found);
});
