/** The parts of the simulated host for unit tests. This entry does not load the server. */
export { MachineFiles } from './host/files/machine-files';
export { SimulatedFiles } from './host/files/simulated-files';
export type { CallingProcess } from './host/files/system-calls';
export type { FileOperation, Volume } from './host/files/volume';
export { SimulatedKv } from './host/kv/simulated-kv';
