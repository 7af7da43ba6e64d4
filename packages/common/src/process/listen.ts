import { systemNetwork } from '../adapters/system-network';

export const listenAlone = systemNetwork.listen;
