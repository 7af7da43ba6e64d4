import { seededRandom } from '@azimuth/common';
import { MachineFiles } from '@azimuth/simulator';
import { TestFiles, TestProcess, VirtualClock } from '@azimuth/testkit';

import { watchCertificate } from '../src/server-certificate';

it('reports a replaced certificate file once, until the watch ends', async () => {
  const [machine, clock, onChange] = [
    new MachineFiles(seededRandom(1)),
    new VirtualClock(),
    jest.fn(),
  ];
  const files = new TestFiles(machine, new TestProcess());
  machine.write('/key', 'old');
  const stop = watchCertificate(
    { files, clock },
    { httpsCertificate: '/cert', httpsKey: '/key' },
    onChange,
  );
  machine.write('/key', 'new');
  await clock.runUntil(20_000);
  stop();
  machine.write('/key', 'newer');
  await clock.runUntil(40_000);
  expect(onChange).toHaveBeenCalledTimes(1);
});
