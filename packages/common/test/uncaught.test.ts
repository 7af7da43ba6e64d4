import { claimUncaught, containUncaught } from '../src';

describe('an error that nobody caught', () => {
  const frame = (name: string): string => `\n    at f (/opt/src/packages/${name}/src/a/b.ts:1:2)`;

  it.each([
    [['common', 'gateway'], '', true],
    [['gateway'], frame('storage-node'), true],
    [['common', 'metadata-raft', 'clients', 'gateway'], '', false],
    [['storage-node', 'data-path', 'gateway'], '', false],
    [['data-path', 'curator'], '', false],
    [['curator'], frame('gateway'), false],
    [[], '', false],
  ])('from %j with the message %j is contained: %s', (packages, message, isContained) => {
    const claimed: Error[] = [];
    const end = claimUncaught(['gateway'], (error) => claimed.push(error));
    const error = new Error(message);
    error.stack = `Error: ${message}${packages.map(frame).join('')}`;
    expect(containUncaught(error)).toBe(isContained);
    end();
    expect(containUncaught(error)).toBe(false);
    expect(claimed).toEqual(isContained ? [error] : []);
  });
});
