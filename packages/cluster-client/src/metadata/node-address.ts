import type { MetadataPeer } from '@azimuth/common';

export type NodeAddress = Readonly<Omit<MetadataPeer, 'zone'>>;
