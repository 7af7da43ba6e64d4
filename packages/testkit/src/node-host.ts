import { LocalNodes } from '@azimuth/cluster-client';
import { listenHostOf, startAdminServer } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import type { NodeHost } from '@azimuth/runtime';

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
