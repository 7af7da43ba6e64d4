import { formatAddress, parseAddress, required } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

/** Maps a node's advertised `host:port` to the `host:port` to dial, as needed behind NAT. */
export type AddressMap = Readonly<Record<string, string>>;

/** The address to connect to for `address`. Returns `address` when the map has no entry for it. */
export function dialedAddress(map: AddressMap | undefined, address: HostPort): HostPort {
  const { host, port } = address;
  const dialed = map?.[formatAddress(address)];
  return dialed === undefined ? { host, port } : required(parseAddress(dialed), 'mapped address');
}
