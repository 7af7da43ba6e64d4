import * as z from 'zod';

import { dictionaryOf, lookUp } from '../src/dictionary';

describe('dictionaries', () => {
  it.each(['constructor', '__proto__', 'toString'])('take %s as a name like any other', (name) => {
    expect(lookUp({}, name)).toBeUndefined();
    const parsed = dictionaryOf(z.string(), z.string()).parse(JSON.parse(`{"${name}":"x"}`));
    expect(lookUp(parsed, name)).toBe('x');
  });

  it.each(['{"__proto__":1}', '{"a":"1","b":"2","c":"3"}', '[]', 'null'])('refuse %s', (text) => {
    expect(dictionaryOf(z.string(), z.string(), 2).safeParse(JSON.parse(text)).success).toBe(false);
  });
});
