import { findFreePorts } from '../src/adapters/free-ports';
import { seededRandom } from '../src/random';

it('gives no port to two searches, even if they begin at the same port and nothing listens', async () => {
  const search = { host: '127.0.0.1', reserved: new Set<number>() };
  const first = await findFreePorts(150, { ...search, random: seededRandom(1) });
  const second = await findFreePorts(150, { ...search, random: seededRandom(1) });
  expect(new Set([...first, ...second]).size).toBe(300);
});
