import { formatAddress, parseAddress, required } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

/**
 * Maps the `host:port` in the cluster map to the `host:port` to connect to. For nodes that reach
 * others at a different address, for example behind NAT or through the links of a development
 * cluster. Certificates are checked as usual, so the node at that address must be the expected one.
 */
export type AddressMap = Readonly<Record<string, string>>;

/** The address to connect to for `address`. Returns `address` when the map has no entry for it. */
export function dialedAddress(map: AddressMap | undefined, address: HostPort): HostPort {
  const { host, port } = address;
  const dialed = map?.[formatAddress(address)];
  return dialed === undefined ? { host, port } : required(parseAddress(dialed), 'mapped address');
}
