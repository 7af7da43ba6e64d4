import { lookup as dnsLookup } from 'node:dns';
import { BlockList, isIPv6 } from 'node:net';
import type { LookupFunction } from 'node:net';

import { StoreError } from '../store-error';

/**
 * The addresses at which EC2, ECS and EKS hand out the credentials of a machine. Remote operators
 * choose the URLs of imports, replication targets and webhooks, and must not reach these.
 *
 * @see https://docs.aws.amazon.com/sdkref/latest/guide/feature-imds-credentials.html
 * @see https://docs.aws.amazon.com/sdkref/latest/guide/feature-container-credentials.html
 */
const ENDPOINTS = new BlockList();
for (const address of ['169.254.169.254', '169.254.170.2', '169.254.170.23'])
  ENDPOINTS.addAddress(address);
for (const address of ['fd00:ec2::254', 'fd00:ec2::23']) ENDPOINTS.addAddress(address, 'ipv6');

/**
 * Returns a DNS lookup function that rejects cloud credential endpoints such as 169.254.169.254.
 *
 * @throws StoreError UNAVAILABLE if `url` has such an IP address as its host, which bypasses DNS
 */
export function guardedLookup(url: URL, lookup: LookupFunction = dnsLookup): LookupFunction {
  const refusal = () =>
    new StoreError('UNAVAILABLE', { reason: `${url.hostname} is a cloud credential endpoint` });
  if (isCredentialEndpoint(url.hostname.replace(/^\[|\]$/g, ''))) throw refusal();
  return (hostname, options, callback) =>
    lookup(hostname, options, (error, found, family) => {
      const isRefused = error === null && [found].flat().some(isCredentialEndpoint);
      callback(isRefused ? refusal() : error, found, family);
    });
}

function isCredentialEndpoint(found: string | { readonly address: string }): boolean {
  const address = typeof found === 'string' ? found : found.address;
  return ENDPOINTS.check(address, isIPv6(address) ? 'ipv6' : 'ipv4');
}
