import { StoreError } from '@azimuth/common';

import type { RunTool } from '../system-tool';
import { NetnsLinks, tryNetns } from './netns-links';
import type { NetnsLinksOptions } from './netns-links';
import { ProxyLinks } from './proxy-links';
import type { ProxyLinksOptions } from './proxy-links';
import type { RegionLinks } from './region-links';

export const LINK_KINDS = ['auto', 'proxy', 'netns'] as const;
export type LinkKind = (typeof LINK_KINDS)[number];

/** How network faults are injected: not at all, by proxies, or by network namespaces. */
export type LinkChoice =
  | { readonly kind: 'none' }
  | { readonly kind: 'proxy'; readonly because: string }
  | { readonly kind: 'netns'; readonly canDelay: boolean };

/**
 * Chooses how to inject network faults between local processes. `auto` selects network namespaces
 * if they work here and can delay packets, and proxies otherwise.
 *
 * @throws StoreError UNAVAILABLE when `netns` was requested but the machine does not support it.
 */
export async function chooseLinks(
  wanted: LinkKind | null,
  { runTool, launcherPid }: { readonly runTool: RunTool; readonly launcherPid: number },
): Promise<LinkChoice> {
  if (wanted === null) return { kind: 'none' };
  if (wanted === 'proxy') return { kind: 'proxy', because: '--links=proxy was given' };
  const ability = await tryNetns(runTool, launcherPid);
  if (!ability.canUse) {
    const reason = `network namespaces do not work here: ${ability.reason}`;
    if (wanted !== 'netns') return { kind: 'proxy', because: reason };
    throw new StoreError('UNAVAILABLE', { reason, hint: 'start with --links=proxy' });
  }
  if (wanted === 'auto' && !ability.canDelay) {
    return { kind: 'proxy', because: 'this kernel cannot delay packets, because it lacks netem' };
  }
  return { kind: 'netns', canDelay: ability.canDelay };
}

export type LinksOptions = ProxyLinksOptions & Omit<NetnsLinksOptions, 'canDelay'>;

/** Sets up the proxies or network namespaces that inject network faults. Null for `none`. */
export async function openLinks(
  choice: LinkChoice,
  options: LinksOptions,
): Promise<RegionLinks | null> {
  switch (choice.kind) {
    case 'none':
      return null;
    case 'proxy':
      return ProxyLinks.open(options);
    case 'netns':
      return NetnsLinks.open({ ...options, canDelay: choice.canDelay });
  }
}
