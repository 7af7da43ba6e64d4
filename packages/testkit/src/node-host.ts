import { LocalNodes } from '@azimuth/clients';
import type { NodeHost } from '@azimuth/clients';
import { startAdminServer } from '@azimuth/common';
import { systemHost } from '@azimuth/host';

/** A stand-in for the server, for tests of one role. */
export function testNodeHost(): NodeHost {
  return {
    host: systemHost,
    local: new LocalNodes(),
    serveAdmin: (endpoints, { host, adminPort: port }) =>
      startAdminServer(endpoints, { host, port }, systemHost),
  };
}
