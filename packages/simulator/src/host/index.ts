/** The parts of the simulated host for unit tests. This entry does not load the server. */
export { MachineFiles } from './files/machine-files';
export { SimulatedFiles } from './files/simulated-files';
export type { CallingProcess } from './files/system-calls';
export type { FileOperation, Volume } from './files/volume';
export { SimulatedKv } from './kv/simulated-kv';
