import type { LogFields, Logger } from '@azimuth/common';
import { silentLogger } from '@azimuth/common';

import { limitedWarnings } from '../../../src/http/limited-warnings';
import { ManualClock } from '../../support/manual-clock';

describe('warnings of requests', () => {
  it('are limited by message, and the next one says how many were left out', () => {
    const clock = new ManualClock(0);
    const lines: [string, LogFields][] = [];
    const log: Logger = {
      ...silentLogger,
      warn: (fields, message) => void lines.push([message, fields]),
    };
    const logger = limitedWarnings(log, clock);
    for (let count = 0; count < 25; count += 1) logger.warn({ count }, 'refused');
    logger.warn({}, 'failed');
    expect(lines).toHaveLength(11);
    expect(lines.at(-1)).toEqual(['failed', {}]);
    clock.advance(1_000);
    logger.warn({ count: 25 }, 'refused');
    logger.warn({ count: 26 }, 'refused');
    expect(lines.slice(11)).toEqual([
      ['refused', { count: 25, omitted: 15 }],
      ['refused', { count: 26 }],
    ]);
  });
});
