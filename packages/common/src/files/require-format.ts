import { StoreError } from '../store-error';

/**
 * Rejects stored data whose format this build cannot read. Verify the data's checksum first, so
 * that corruption is not mistaken for another format.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function requireFormat(what: string, found: unknown, expected: number): void {
  if (found === expected) return;
  if (typeof found === 'number' && found > expected)
    throw newerRelease(what, `format ${found}, and this build has ${expected}`);
  throw new StoreError('INVALID_ARGUMENT', {
    reason: `${what} was written by a build of Azimuth with another format`,
    hint: 'run that build, and copy the objects to a new cluster',
  });
}

/** Returns the error "`what` is from a newer release of Azimuth: it has `how`". */
export function newerRelease(what: string, how: string): StoreError {
  return new StoreError('INVALID_ARGUMENT', {
    reason: `${what} is from a newer release of Azimuth: it has ${how}`,
    hint: 'run that release or a later one; an upgrade cannot be undone',
  });
}
