import { useQuery } from '@tanstack/react-query';

import { parseXml } from '../api/call';
import { readSetting } from '../api/s3';
import type { Address } from '../api/s3';

/** The XML document of a setting; null when it is not set. */
export function useSetting(address: Address, name: string) {
  return useQuery({
    queryKey: ['setting', address, name],
    queryFn: () => readSetting(address, name),
    select: (text) => (text === null ? null : parseXml(text)),
  });
}
