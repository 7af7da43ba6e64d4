export { curatorConfigSchema } from './curator-config';
export { runCurator } from './main';
