export { CONSOLE_SHAPE } from './console-config';
export { ConsoleServer } from './console-server';
export type { ConsoleHost } from './console-server';
export { PublicUrls } from './public-urls';
