/** Exports the simulated file system and key-value store to unit tests, without the server code. */
export { MachineFiles } from './host/files/machine-files';
export { SimulatedFiles } from './host/files/simulated-files';
export type { CallingProcess } from './host/files/system-calls';
export type { FileOperation, Volume } from './host/files/volume';
export { SimulatedKv } from './host/kv/simulated-kv';
