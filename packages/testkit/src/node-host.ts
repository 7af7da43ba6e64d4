import { LocalNodes } from '@azimuth/clients';
import type { NodeHost } from '@azimuth/clients';
import { listenHostOf, startAdminServer } from '@azimuth/common';
import { systemHost } from '@azimuth/host';

/** A stand-in for the server, for tests of one role. */
export function testNodeHost(): NodeHost {
  return {
    host: systemHost,
    local: new LocalNodes(),
    serveAdmin: (endpoints, config) =>
      startAdminServer(
        endpoints,
        { host: listenHostOf(config), port: config.adminPort },
        systemHost,
      ),
  };
}
