import { Metadata } from '@grpc/grpc-js';

import type { CallMetadata } from '../transport';

export function toGrpcMetadata(values: CallMetadata = {}): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}
