/** A tenant that stores what makes the work of an operator expensive. */
import { AdminClient } from '@azimuth/admin';
import { systemHost } from '@azimuth/runtime';

import type { S3Call } from '../bench/s3-client';
import { repeat } from './attack';
import type { Attack } from './attack';
import { sendAll, serviceCall } from './tenant';

const [POLICIES, GROUPS, USERS] = [names(10), names(10), names(20)];

export const OPERATOR_WORK: readonly Attack[] = [
  {
    name: 'audited-policies',
    prepare: ({ hostile }) =>
      sendAll({ ...hostile, service: 'iam' }, multiplyingPolicies(hostile.accountId)),
    start({ operator, hostile, regular }, onSent) {
      const admin = new AdminClient({ ...operator, url: operator.endpoints[0]! }, systemHost);
      return repeat(2, onSent, async (round) => {
        const chosen = [[regular.name], [hostile.name], []][round % 3];
        for (const { name, reach, isReachTruncated } of await admin.call('AuditBuckets', {
          names: chosen,
        })) {
          const isComplete = USERS.every((user) => reach.some(({ who }) => who.endsWith(user)));
          if (name === hostile.name && !isComplete && !isReachTruncated)
            throw new Error('the audit hides a user');
          if (name === regular.name && isReachTruncated)
            throw new Error('the audit of another account is truncated');
        }
      });
    },
  },
];

/** IAM calls for policies of 120 statements, attached to all groups, which contain all users. */
function multiplyingPolicies(accountId: string): S3Call[] {
  const Statement = names(60).flatMap(() =>
    ['Allow', 'Deny'].map((Effect) => ({ Effect, Action: '*', Resource: '*' })),
  );
  const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
  const arns = POLICIES.map((name) => `arn:aws:iam::${accountId}:policy/${name}`);
  return [
    ...POLICIES.map((PolicyName) => iam('CreatePolicy', { PolicyName, PolicyDocument })),
    ...USERS.map((UserName) => iam('CreateUser', { UserName })),
    ...GROUPS.flatMap((GroupName) => [
      iam('CreateGroup', { GroupName }),
      ...arns.map((PolicyArn) => iam('AttachGroupPolicy', { GroupName, PolicyArn })),
      ...USERS.map((UserName) => iam('AddUserToGroup', { GroupName, UserName })),
    ]),
  ];
}

function iam(Action: string, parameters: Record<string, string>): S3Call {
  const form = new URLSearchParams({ Action, Version: '2010-05-08', ...parameters });
  return serviceCall(form.toString(), { 'content-type': 'application/x-www-form-urlencoded' });
}

function names(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `audited-${String(index)}`);
}
