import { fuzzApply, REQUESTS_PER_ROUND } from './fuzz-apply';

const SEED = 20_261_225;

describe('whatever passes the check before the log', () => {
  it(`applies, and replays alike after restarts: ${REQUESTS_PER_ROUND} hostile requests from seed ${SEED}`, async () => {
    // Commands must reach the state machines, or the fuzzer would test only input validation.
    expect([...new Set(await fuzzApply(SEED))]).toEqual(
      expect.arrayContaining([
        'CommitVersion',
        'UpdateVersion',
        'DeleteVersion',
        'CompleteUpload',
        'SetBucketConfiguration',
        'SetDocument',
      ]),
    );
  });
});
