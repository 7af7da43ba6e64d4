import type { MetadataPeer } from '@azimuth/common';

/** The id and the address of a metadata node. */
export type NodeAddress = Readonly<Omit<MetadataPeer, 'zone'>>;
