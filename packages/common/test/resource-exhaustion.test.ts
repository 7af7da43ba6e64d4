import { isResourceExhaustion } from '../src';

it.each([
  [{ code: 'EMFILE', syscall: 'open' }, true],
  [{ code: 'DISK_FENCED', cause: { code: 'ENFILE', syscall: 'open' } }, true],
  [{ cause: { code: 'EMFILE' } }, true],
  [{ code: 'ENOMEM' }, true],
  [{ code: 'ENOMEM', syscall: 'fdatasync' }, false],
  [{ code: 'EIO', syscall: 'open' }, false],
  [{ message: 'no such key: Too many open files' }, false],
  [null, false],
])('%j is resource exhaustion: %s', (error, expected) => {
  expect(isResourceExhaustion(error)).toBe(expected);
});
