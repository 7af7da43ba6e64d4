export { systemHost } from './adapters/system-host';
export type { Host } from './host';
