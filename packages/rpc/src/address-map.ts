import { formatAddress, parseAddress, required } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

/** Maps advertised to dialed `host:port`, as behind NAT. Certificates are checked as usual. */
export type AddressMap = Readonly<Record<string, string>>;

/** The address to connect to for `address`. Returns `address` when the map has no entry for it. */
export function dialedAddress(map: AddressMap | undefined, address: HostPort): HostPort {
  const { host, port } = address;
  const dialed = map?.[formatAddress(address)];
  return dialed === undefined ? { host, port } : required(parseAddress(dialed), 'mapped address');
}
