import { systemClock } from '@azimuth/common';

import { listedVersions } from '../src/regions/remote-versions';

it.each([
  ['AccessDenied', 's3:ListBucketVersions'],
  ['SignatureDoesNotMatch', 'secret key'],
  ['InvalidAccessKeyId', 'access key'],
])('a list that is refused with %s gives a hint about %s', async (code, words) => {
  const body = Buffer.from(`<Error><Code>${code}</Code></Error>`);
  const send = () => Promise.resolve({ status: 403, headers: {}, body });
  await expect(
    listedVersions({ bucket: 'copy', send, clock: systemClock }).next(),
  ).rejects.toMatchObject({
    detail: { hint: expect.stringContaining(words) as string },
  });
});
