import { STRANGER } from '../../../../gateway/test/s3/harness';
import { openReports, TARGET } from './report-harness';

const loggingTo = (target: string) => ({
  body: `<BucketLoggingStatus><LoggingEnabled><TargetBucket>${target}</TargetBucket><TargetPrefix>log-</TargetPrefix></LoggingEnabled></BucketLoggingStatus>`,
});

let at: Awaited<ReturnType<typeof openReports>>;

beforeEach(async () => {
  at = await openReports();

  await at.succeed('PutBucketLogging', loggingTo(TARGET));
});

it('I-7: the target must exist and belong to the same account, whatever its policy allows', async () => {
  await at.succeed('DeleteBucket', { bucket: TARGET });
  expect((await at.s3.send('PutBucketLogging', loggingTo(TARGET))).code).toBe(
    'InvalidTargetBucketForLogging',
  );
  await at.succeed('CreateBucket', { bucket: TARGET, principal: STRANGER });
  await at.succeed('PutBucketPolicy', {
    bucket: TARGET,
    principal: STRANGER,
    body: JSON.stringify({
      Statement: {
        Effect: 'Allow',
        Principal: { Service: 'logging.s3.amazonaws.com' },
        Action: 's3:PutObject',
        Resource: `arn:aws:s3:::${TARGET}/*`,
      },
    }),
  });
  expect((await at.s3.send('PutBucketLogging', loggingTo(TARGET))).code).toBe(
    'InvalidTargetBucketForLogging',
  );
});
