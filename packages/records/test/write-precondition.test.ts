import { checkWritePrecondition } from '../src/commands/write-precondition';

describe('the condition of a write', () => {
  it.each([
    ['C-5', { ifMatch: null, ifNoneMatch: ['*'] }, 'abc', 'PRECONDITION_FAILED'],
    ['C-5', { ifMatch: null, ifNoneMatch: ['*'] }, null, null],
    ['C-6', { ifMatch: ['abc'], ifNoneMatch: null }, null, 'KEY_NOT_FOUND'],
    ['C-6', { ifMatch: ['*'], ifNoneMatch: null }, 'abc', null],
    ['C-6', { ifMatch: ['x'], ifNoneMatch: null }, 'abc', 'PRECONDITION_FAILED'],
  ])('%s: %j on etag %s → %s', (_rule, precondition, etag, code) => {
    const current = etag === null ? null : ({ etag, isDeleteMarker: false } as never);
    const check = (): void => checkWritePrecondition(precondition, current);
    if (code === null) expect(check).not.toThrow();
    else expect(check).toThrow(expect.objectContaining({ code }) as Error);
  });

  it('C-5: a delete marker counts as absent', () => {
    const marker = { etag: '', isDeleteMarker: true } as never;
    expect(() =>
      checkWritePrecondition({ ifMatch: null, ifNoneMatch: ['*'] }, marker),
    ).not.toThrow();
    expect(() => checkWritePrecondition({ ifMatch: ['*'], ifNoneMatch: null }, marker)).toThrow(
      expect.objectContaining({ code: 'KEY_NOT_FOUND' }) as Error,
    );
  });
});
