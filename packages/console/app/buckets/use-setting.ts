import { useQuery } from '@tanstack/react-query';

import { parseXml, requireUnchanged } from '../api/call';
import { readSetting, writeSetting } from '../api/s3';
import type { Address } from '../api/s3';

/** The XML document of a setting; null when it is not set. */
export function useSetting(address: Address, name: string) {
  return useQuery({
    queryKey: ['setting', address, name],
    queryFn: () => readSetting(address, name),
    select: (text) => (text === null ? null : parseXml(text)),
  });
}

/** Writes a setting, unless it is no longer the one that the page has `shown`. */
export async function replaceSetting(
  address: Address,
  name: string,
  shown: Element | null,
  text: string,
) {
  const now = await readSetting(address, name);
  requireUnchanged('setting', now === null ? shown === null : parseXml(now).isEqualNode(shown));
  return writeSetting(address, name, text);
}
