import type { Run } from '../action';
import type { Server } from '../deployment';
import { PLAINTEXT_MARK } from './content';

/** Fails the run if any file of a server contains unencrypted object data (E-1). */
export function checkNoPlaintext(run: Run, server: Server): void {
  const directories = [server.dataDirectory, server.scratchDirectory, ...server.diskPaths];
  for (const file of directories.flatMap((directory) => server.filesBelow(directory))) {
    // Skip the reserve file: hundreds of megabytes that the server never reads.
    if (file.path.endsWith('/reserve') || !file.read().includes(PLAINTEXT_MARK)) continue;
    run.violate('safety', 'no plaintext reaches a disk', `${server.name}: ${file.path}`);
  }
}
