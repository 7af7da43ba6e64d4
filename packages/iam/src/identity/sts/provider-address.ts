import { isIPv4 } from 'node:net';

import { normalizedIp } from '@azimuth/common';

import { IpRanges } from '../../access/policy/conditions/ip-range';

/**
 * IP ranges for validating the address of an identity provider. Tenants register providers, and
 * must not be able to make a gateway send requests into its own network (SSRF).
 *
 * @see https://www.iana.org/assignments/iana-ipv4-special-registry
 * @see https://www.iana.org/assignments/iana-ipv6-special-registry
 */
const LOOPBACK = new IpRanges(['127.0.0.0/8', '::1']);
const GLOBAL_UNICAST_V6 = new IpRanges(['2000::/3']);
const NOT_PUBLIC = new IpRanges([
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  // Multicast, reserved and broadcast.
  '224.0.0.0/3',
  // IPv6 documentation ranges, and tunnels (Teredo, 6to4), which can reach private IPv4 addresses.
  '2001::/23',
  '2001:db8::/32',
  '2002::/16',
  '3fff::/20',
]);

export function isLoopbackAddress(address: string): boolean {
  return LOOPBACK.has(address);
}

/** True for addresses that the whole Internet can reach. */
export function isPublicAddress(address: string): boolean {
  if (NOT_PUBLIC.has(address)) return false;
  return isIPv4(normalizedIp(address)) || GLOBAL_UNICAST_V6.has(address);
}
