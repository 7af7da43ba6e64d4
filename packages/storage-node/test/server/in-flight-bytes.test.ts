import { InFlightBytes } from '../../src/server/in-flight-bytes';

describe('the buffers of a storage node', () => {
  it('are not all taken by the uploads of one account', () => {
    const buffers = new InFlightBytes(16);
    const releases = Array.from({ length: 7 }, () => buffers.reserve(2, 'hostile'));
    expect(() => buffers.reserve(1, 'hostile')).toThrow('OVERLOADED');
    releases.push(buffers.reserve(2, 'regular'));
    expect(() => buffers.reserve(1)).toThrow('OVERLOADED');
    for (const release of releases) release();
    expect(() => buffers.reserve(16)).not.toThrow();
  });
});
