import { IpRanges, parseIpRange } from '../../../src/access/policy/conditions/ip-range';

it.each([
  ['10.0.0.0/8', '10.255.0.1', true],
  ['10.0.0.0/8', '11.0.0.0', false],
  ['10.9.9.9/8', '10.0.0.1', true],
  ['0.0.0.0/0', '203.0.113.9', true],
  ['2001:db8::/33', '2001:DB8:7fff::1', true],
  ['2001:db8::/33', '2001:db8:8000::', false],
  // A dual-stack socket shows an IPv4 client in this form.
  ['10.0.0.0/8', '::ffff:10.0.0.1', true],
  ['::ffff:10.0.0.0/8', '10.0.0.1', true],
  // No range reaches into the other family.
  ['::/0', '10.0.0.1', false],
  ['::/0', '::ffff:10.0.0.1', false],
  ['::ffff:0:0/96', '10.0.0.1', false],
  ['0.0.0.0/0', '::ffff:a00:1', false],
  ['::/0', 'fe80::1%eth0', false],
  ['0.0.0.0/0', '', false],
])('%s has %s: %s', (range, address, isIn) => {
  expect(new IpRanges([range]).has(address)).toBe(isIn);
});

it.each(['', '10.0.0', '10.0.0.0/', '10.0.0.0/33', '10.0.0.0/8/8', '::/129', 'fe80::%eth0/64'])(
  '"%s" is no range',
  (text) => {
    expect(parseIpRange(text)).toBeNull();
  },
);
