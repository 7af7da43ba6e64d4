import { isIPv4, isIPv6, SocketAddress } from 'node:net';

/** A TCP endpoint. `host` is a DNS name or an IP address, without brackets. */
export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const MAPPED_PREFIX = '::ffff:';
const PORT_MAX = 65_535;

/** Formats `host:port` as in a URL, with an IPv6 address in brackets (RFC 3986, 3.2.2). */
export function formatAddress({ host, port }: HostPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Parses `HOST:PORT` or `[IPV6]:PORT`; null for invalid text. With `defaultPort` the port is
 * optional. An IPv6 address without brackets never includes a port.
 */
export function parseAddress(text: string, defaultPort?: number): HostPort | null {
  const bracketed = isIPv6(text) ? `[${text}]` : text;
  const [, name, digits] = /^([\w.-]+|\[.+\])(?::(\d+))?$/.exec(bracketed) ?? [];
  const host = name === undefined ? null : parseHost(name);
  const port = Number(digits ?? defaultPort);
  return host !== null && port >= 1 && port <= PORT_MAX ? { host, port } : null;
}

/**
 * Parses a DNS name or an IP address. An IPv6 address loses its brackets and gets its canonical
 * form (RFC 5952), so that hosts can be compared as strings. Returns null for a malformed one, and
 * for one with a zone index (`fe80::1%eth0`), which means nothing to other machines.
 */
export function parseHost(text: string): string | null {
  if (/^[^:[\]]+$/.test(text)) return text;
  const address = text.replace(/^\[(.*)\]$/, '$1');
  if (!isIPv6(address) || address.includes('%')) return null;
  return normalizedIp(new SocketAddress({ address, family: 'ipv6' }).address);
}

/** Converts `::ffff:192.0.2.1`, as a dual-stack socket shows it, to the IPv4 address. */
export function normalizedIp(address: string): string {
  const mapped = address.toLowerCase().startsWith(MAPPED_PREFIX)
    ? address.slice(MAPPED_PREFIX.length)
    : '';
  return isIPv4(mapped) ? mapped : address;
}

/**
 * Returns the key of a socket's peer for per-address limits: its IPv4 address, or its IPv6 /64,
 * because one client can use every address of that network.
 */
export function clientNetworkOf(remoteAddress = ''): string {
  const address = normalizedIp(remoteAddress);
  if (!isIPv6(address) || address.includes('%')) return address;
  const [front = [], back = []] = address.split('::').map((side) => side.match(/[^:]+/g) ?? []);
  const zeros = Array<string>(8 - front.length - back.length).fill('0');
  return `${[...front, ...zeros, ...back].slice(0, 4).join(':')}::/64`;
}
