import { policyText } from '../../../iam/test/access/policy/policy-fixture';
import { AccountGateway, OTHER_ACCOUNT, OWNER } from '../../../iam/test/api/access/account-gateway';
import type { Call } from '../../../iam/test/api/access/account-gateway';
import type { TestResponse } from '../support/test-gateway';

const NAMESPACE = 'http://awss3control.amazonaws.com/doc/2018-08-20/';
const ACCOUNT = { 'x-amz-account-id': OWNER.accountId };
const ARN = 'arn%3Aaws%3As3%3A%3A%3Atagged';

let gateway: AccountGateway;

beforeAll(async () => {
  gateway = await AccountGateway.start();
  await gateway.arrange('PUT', '/tagged');
});

afterAll(() => gateway.close());

function control(
  method: string,
  path: string,
  body = '',
  headers = ACCOUNT,
): Promise<TestResponse> {
  return gateway.call('owner', { method, target: `/v20180820/${path}`, body, headers });
}

function tagRequest(tags: Readonly<Record<string, string>>): string {
  const elements = Object.entries(tags).map(
    ([key, value]) => `<Tag><Key>${key}</Key><Value>${value}</Value></Tag>`,
  );
  const content = `<Tags>${elements.join('')}</Tags>`;
  return `<TagResourceRequest xmlns="${NAMESPACE}">${content}</TagResourceRequest>`;
}

async function tagsOf(arn = ARN): Promise<Record<string, string>> {
  const { status, body } = await control('GET', `tags/${arn}`);
  expect(status).toBe(200);
  const found = body.toString().matchAll(/<Tag><Key>(.*?)<\/Key><Value>(.*?)<\/Value><\/Tag>/g);
  return Object.fromEntries([...found].map(([, key = '', value = '']) => [key, value]));
}

describe('the tags of a bucket, as Terraform reads and writes them', () => {
  beforeEach(() => gateway.arrange('DELETE', '/tagged?tagging'));

  it('are added, replaced one by one, and removed by key', async () => {
    const none = await control('GET', `tags/${ARN}`);
    expect([none.status, none.body.toString()]).toEqual([
      200,
      '<?xml version="1.0" encoding="UTF-8"?>\n' +
        `<ListTagsForResourceResult xmlns="${NAMESPACE}"><Tags></Tags></ListTagsForResourceResult>`,
    ]);
    const first = tagRequest({ team: 'a', 'cost center': '1', 'a:b': '' });
    expect(await control('POST', `tags/${ARN}`, first)).toMatchObject({ status: 204 });
    const second = tagRequest({ team: 'b' });
    expect(await control('POST', `tags/${ARN}`, second)).toMatchObject({ status: 204 });
    expect(await tagsOf()).toEqual({ team: 'b', 'cost center': '1', 'a:b': '' });

    const keys = 'tagKeys=team&tagKeys=cost%20center&tagKeys=never';
    expect(await control('DELETE', `tags/${ARN}?${keys}`)).toMatchObject({ status: 204 });
    expect(await tagsOf()).toEqual({ 'a:b': '' });
    await control('DELETE', `tags/${ARN}?tagKeys=a%3Ab`);
    const tagging = await gateway.call('owner', { method: 'GET', target: '/tagged?tagging' });
    expect(tagging).toMatchObject({ status: 404, code: 'NoSuchTagSet' });
  });

  it('are the tags that the S3 API knows', async () => {
    const tagging =
      '<Tagging><TagSet><Tag><Key>from</Key><Value>s3</Value></Tag></TagSet></Tagging>';
    await gateway.arrange('PUT', '/tagged?tagging', tagging);
    expect(await tagsOf()).toEqual({ from: 's3' });
  });

  it('none is lost when several are added at once', async () => {
    const names = Array.from({ length: 8 }, (_, index) => `tag-${index}`);
    const responses = await Promise.all(
      names.map((name) => control('POST', `tags/${ARN}`, tagRequest({ [name]: 'x' }))),
    );
    expect(responses.map(({ status }) => status)).toEqual(names.map(() => 204));
    expect(Object.keys(await tagsOf()).sort()).toEqual(names);
  });

  it.each([
    ['arn:aws:s3:::tagged', 200, null],
    [`arn:aws:s3:us-east-1:${OWNER.accountId}:bucket/tagged`, 200, null],
    ['arn:aws:s3:::missing-bucket', 404, 'NoSuchBucket'],
    ['arn:aws:s3:::tagged/key', 400, 'InvalidBucketName'],
    [`arn:aws:s3:us-east-1:${OTHER_ACCOUNT.accountId}:bucket/tagged`, 400, 'InvalidRequest'],
    ['arn:other:s3:::tagged', 400, 'InvalidRequest'],
    ['tagged', 400, 'InvalidRequest'],
    ['', 400, 'InvalidRequest'],
    [`arn:aws:s3:us-east-1:${OWNER.accountId}:accesspoint/one`, 501, 'NotImplemented'],
    [`arn:aws:s3express:us-east-1:${OWNER.accountId}:bucket/one`, 501, 'NotImplemented'],
  ])('ARN %s: %d %s', async (arn, status, code) => {
    for (const path of [arn, encodeURIComponent(arn).replaceAll('%2F', '/')]) {
      expect(await control('GET', `tags/${path}`)).toMatchObject({ status, code });
    }
  });

  it.each([
    ['a key of AWS', tagRequest({ 'aws:team': 'a' }), 'InvalidTag'],
    ['a key that is too long', tagRequest({ ['k'.repeat(129)]: 'a' }), 'InvalidTag'],
    ['another document', '<Tagging><TagSet/></Tagging>', 'MalformedXML'],
    ['no document', '', 'MissingRequestBodyError'],
  ])('%s is refused, and changes nothing', async (_name, body, code) => {
    await control('POST', `tags/${ARN}`, tagRequest({ team: 'a' }));
    expect(await control('POST', `tags/${ARN}`, body)).toMatchObject({ status: 400, code });
    expect(await tagsOf()).toEqual({ team: 'a' });
  });

  it('are at most 50, those that are there included', async () => {
    const many = Object.fromEntries(Array.from({ length: 50 }, (_, index) => [`k${index}`, 'v']));
    expect(await control('POST', `tags/${ARN}`, tagRequest(many))).toMatchObject({ status: 204 });
    const more = await control('POST', `tags/${ARN}`, tagRequest({ more: 'v' }));
    expect(more).toMatchObject({ status: 400, code: 'BadRequest' });
    const other = await control('POST', `tags/${ARN}`, tagRequest({ k0: 'new' }));
    expect(other).toMatchObject({ status: 204 });
    expect(await tagsOf()).toEqual({ ...many, k0: 'new' });
  });

  it('a removal names its keys', async () => {
    expect(await control('DELETE', `tags/${ARN}`)).toMatchObject({ code: 'InvalidRequest' });
  });
});

describe('S3 Control', () => {
  it('lets others change the tags that a policy names', async () => {
    const Condition = { 'ForAllValues:StringEquals': { 'aws:TagKeys': ['team'] } };
    const allowed = {
      Effect: 'Allow',
      Principal: { AWS: OTHER_ACCOUNT.accountId },
      Resource: 'arn:aws:s3:::tagged',
    };
    const isTeamA = { ...Condition, StringEquals: { 'aws:RequestTag/team': 'a' } };
    await gateway.configure(
      'tagged',
      'policy',
      policyText(
        { ...allowed, Action: 's3:TagResource', Condition: isTeamA },
        { ...allowed, Action: 's3:UntagResource', Condition },
      ),
    );
    const statusFor = async (method: string, query: string, body = ''): Promise<number> => {
      const target = `/v20180820/tags/${ARN}${query}`;
      return (await gateway.call('other', { method, target, body, headers: ACCOUNT })).status;
    };

    expect(await statusFor('POST', '', tagRequest({ team: 'a' }))).toBe(204);
    expect(await statusFor('POST', '', tagRequest({ team: 'b' }))).toBe(403);
    expect(await statusFor('POST', '', tagRequest({ team: 'a', cost: '1' }))).toBe(403);
    expect(await statusFor('DELETE', '?tagKeys=cost')).toBe(403);
    expect(await statusFor('DELETE', '?tagKeys=team')).toBe(204);
  });

  it('the account is the owner of the bucket or whoever asks', async () => {
    const statement = {
      Effect: 'Allow',
      Principal: { AWS: OTHER_ACCOUNT.accountId },
      Action: 's3:ListTagsForResource',
      Resource: 'arn:aws:s3:::tagged',
    };
    await gateway.configure('tagged', 'policy', policyText(statement));
    const call = (accountId: string): Call => ({
      method: 'GET',
      target: `/v20180820/tags/${ARN}`,
      headers: { 'x-amz-account-id': accountId },
    });
    const statusFor = async (accountId: string): Promise<number> =>
      (await gateway.call('other', call(accountId))).status;
    expect(await statusFor(OWNER.accountId)).toBe(200);
    expect(await statusFor(OTHER_ACCOUNT.accountId)).toBe(200);
    expect(await statusFor('999999999999')).toBe(403);
  });

  it.each([
    ['GET', 'jobs'],
    ['POST', 'jobs'],
    ['GET', 'accesspoint'],
    ['GET', 'bucket/tagged'],
    ['GET', 'bucket/tagged/tagging'],
    ['PUT', 'storagelensgroup/one'],
    ['GET', 'configuration/other'],
  ])('%s %s is not implemented, and no object either', async (method, path) => {
    const response = await control(method, path);
    expect(response).toMatchObject({ status: 501, code: 'NotImplemented' });
  });

  // As AWS was recorded in https://github.com/getmoto/moto/pull/9716. OpenTofu waits for the first
  // code when it destroys an aws_s3_account_public_access_block.
  it.each([
    ['configuration/publicAccessBlock', 'NoSuchPublicAccessBlockConfiguration'],
    ['tags/arn:aws:s3:::missing-bucket', 'NoSuchBucket'],
    ['tags/no-arn', 'InvalidRequest'],
  ])('wraps the error of %s in ErrorResponse', async (path, code) => {
    expect((await control('GET', path)).body.toString()).toMatch(
      new RegExp(`<ErrorResponse><Error><Code>${code}</Code>.*</Error><RequestId>`),
    );
  });

  it('another method on what is there is 405', async () => {
    expect(await control('PUT', `tags/${ARN}`)).toMatchObject({ status: 405 });
  });

  it('its clients put the account before the host', async () => {
    for (const host of ['127.0.0.1', 'localhost', 's3-control.localhost', 's3.localhost']) {
      const headers = { ...ACCOUNT, host: `${OWNER.accountId}.${host}` };
      expect(await control('GET', `tags/${ARN}`, '', headers)).toMatchObject({ status: 200 });
    }
  });
});
