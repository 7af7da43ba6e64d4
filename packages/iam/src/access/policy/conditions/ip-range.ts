import { BlockList, isIP, SocketAddress } from 'node:net';

import { normalizedIp } from '@azimuth/common';

type Family = 'ipv4' | 'ipv6';

export interface IpRange {
  readonly address: string;
  readonly family: Family;
  readonly prefixLength: number;
}

const FAMILY_BITS = { ipv4: 32, ipv6: 128 } as const;

/** Parses `203.0.113.0/24`, `2001:db8::/32`, or one address. Returns null when it is malformed. */
export function parseIpRange(text: string): IpRange | null {
  const [, written = '', length] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const address = normalizedIp(written);
  const family = familyOf(address);
  if (family === null) return null;
  const prefixLength = Number(length ?? FAMILY_BITS[family]);
  return prefixLength > FAMILY_BITS[family] ? null : { address, family, prefixLength };
}

export class IpRanges {
  /** Ranges by address family. A shared list would match every IPv4 address against `::/0`. */
  readonly #lists = new Map<Family, BlockList>();

  /** Leaves out malformed ranges: check them with {@link parseIpRange} first. */
  constructor(texts: readonly string[]) {
    for (const range of texts.map(parseIpRange).filter((each) => each !== null)) {
      const list = this.#lists.get(range.family) ?? new BlockList();
      list.addSubnet(range.address, range.prefixLength, range.family);
      this.#lists.set(range.family, list);
    }
  }

  /** True if the address is in one of the ranges. False for a malformed address. */
  has(text: string): boolean {
    if (this.#lists.size === 0) return false;
    const address = socketAddressOf(text);
    return address !== null && this.#lists.get(address.family)?.check(address) === true;
  }
}

/** Cache of parsed addresses. The same clients recur, and parsing costs more than a lookup. */
const parsed = new Map<string, SocketAddress>();
const PARSED_MAX = 1_024;

function socketAddressOf(text: string): SocketAddress | null {
  const known = parsed.get(text);
  if (known !== undefined) return known;
  const address = normalizedIp(text);
  const family = familyOf(address);
  if (family === null) return null;
  if (parsed.size >= PARSED_MAX) parsed.clear();
  const socketAddress = new SocketAddress({ address, family });
  parsed.set(text, socketAddress);
  return socketAddress;
}

function familyOf(address: string): Family | null {
  // Reject an IPv6 scope id (`fe80::1%eth0`): it has a meaning only on one machine.
  const version = address.includes('%') ? 0 : isIP(address);
  return version === 0 ? null : version === 4 ? 'ipv4' : 'ipv6';
}
