import { OPERATIONS } from '@azimuth/admin';
import type { OperationName } from '@azimuth/admin';

import { operator } from '../src/operator';
import { parseAdvice } from '../src/operator/advice';
import { workload } from '../src/workload';

const NO_SOURCE = 'a run has no other S3 store; test:services imports from real ones';
const NO_RECEIVER = 'a run has no receiver of events; test:services uses real brokers';
const EXCLUDED: Partial<Record<OperationName, string>> = {
  ControlZone: 'only a development cluster offers it; the faults kill zones',
  SkipLogEntry: 'only a bug halts a group, and that must fail the run',
  SetReplicationTarget: 'the workload calls it once, in its setup',
  RemoveReplicationTarget: 'the regions of a run must converge',
  FailOver: 'for clients of release 1.0; it only calls SetRegionMode',
  SwitchOver: 'for clients of release 1.0; it only calls SetRegionMode',
  PlanImport: NO_SOURCE,
  StartImport: NO_SOURCE,
  AddImportKeys: NO_SOURCE,
  VerifyImport: NO_SOURCE,
  FinishImport: NO_SOURCE,
  SetNotificationTarget: NO_RECEIVER,
  TestNotificationTarget: NO_RECEIVER,
  RemoveNotificationTarget: NO_RECEIVER,
};

it('generates each mutating admin operation, or excludes it with a reason', () => {
  const actions = [...operator.actions, ...workload.actions];
  const generated = new Set(actions.flatMap(({ operations = [] }) => operations));
  const mutating = [...OPERATIONS].flatMap(([name, { isReadOnly }]) => (isReadOnly ? [] : name));
  expect([...generated, ...Object.keys(EXCLUDED)].sort()).toEqual(mutating.sort());
});

it.each([
  ['repair is paused; run `azimuth jobs resume repair`', ['jobs resume repair']],
  [
    'run `azimuth recovery loss list`, and then `azimuth recovery loss accept`',
    ['recovery loss list', 'recovery loss accept'],
  ],
  ['read `azimuth recovery report`, and then run `azimuth recovery finish`', ['recovery finish']],
  ['start it; if it is permanently lost, run `azimuth zone retire b`\nrun `azimuth a`', ['a']],
  ['read the page before you run `azimuth server declare-lost history`', []],
])('follows only the advice that applies: %s', (output, commands) => {
  expect(parseAdvice(output).map(({ args }) => args.join(' '))).toEqual(commands);
});
