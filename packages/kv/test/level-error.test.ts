import { toKvError } from '../src/adapters/level-error';

// Errors that classic-level 3.0.0 gave for corrupt files. `getSync` has no code for I/O errors.
it.each([
  ['LEVEL_CORRUPTION', 'Corruption: corrupted compressed block contents', 'KV_CORRUPT'],
  [undefined, 'IO error: /data/store/000041.ldb: Invalid argument', 'KV_CORRUPT'],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000041.ldb: Invalid argument', 'KV_CORRUPT'],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000041.ldb: Too many open files', 'EMFILE'],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000042.log: No space left on device', 'ENOSPC'],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000041.ldb: Cannot allocate memory', 'ENOMEM'],
  ['LEVEL_IO_ERROR', 'IO error: /data/store/000042.log: Input/output error', 'KV_FAILED'],
])('%s, %s is %s, also as the cause of a failed open', (code, message, expected) => {
  const cause = Object.assign(new Error(message), { code });
  for (const error of [cause, { code: 'LEVEL_DATABASE_NOT_OPEN', cause }])
    expect(toKvError(error)).toMatchObject({ code: expected, message });
});
