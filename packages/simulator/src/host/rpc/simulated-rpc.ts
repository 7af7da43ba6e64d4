import { StoreError } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';
import { CONNECT_TIMEOUT_MS } from '@azimuth/rpc';
import type { Certificate, RpcTransport, TlsMaterial } from '@azimuth/rpc';

import { simulatedIssuer, verifyCertificate } from '../certificates';
import type { TcpStack } from '../tcp-stack';
import type { Frame } from './frame';
import { SimulatedChannel } from './simulated-channel';
import { SimulatedListener } from './simulated-listener';

/** The RPC transport of a simulated process. It fails when, and as, gRPC over mutual TLS does. */
export function simulatedRpc(tcp: TcpStack): RpcTransport {
  return {
    ...simulatedIssuer,
    createChannel: (options) => new SimulatedChannel(tcp, options),
    listen: async (options, handlers) => {
      await tcp.process.clock.sleep(0);
      return new SimulatedListener(tcp, options, handlers);
    },
    fetchCertificate: (address, tls) => fetchCertificate(tcp, address, tls),
  };
}

function fetchCertificate(
  tcp: TcpStack,
  address: HostPort,
  tls: TlsMaterial,
): Promise<Certificate> {
  const { clock } = tcp.process;
  return new Promise((resolve, reject) => {
    const settle = (outcome: Certificate | StoreError): void => {
      cancelTimer();
      connection.close();
      if (outcome instanceof StoreError) reject(outcome);
      else resolve(outcome);
    };
    const startTimer = (detail: { isFrozen?: true }): (() => void) =>
      clock.schedule(CONNECT_TIMEOUT_MS, () => {
        settle(new StoreError('UNAVAILABLE', { reason: 'timed out', ...detail }));
      });
    let cancelTimer = startTimer({});
    const connection = tcp.connect<Frame>(address, {
      onOpen: () => {
        cancelTimer();
        cancelTimer = startTimer({ isFrozen: true });
        connection.send({ kind: 'clientHello', certPem: tls.certPem });
      },
      onMessage: (frame) => {
        if (frame.kind !== 'serverHello') return;
        const certificate = verifyCertificate(frame.certPem, tls.caPem, clock.wallMs());
        settle(
          certificate ?? new StoreError('UNAUTHENTICATED', { reason: 'certificate rejected' }),
        );
      },
      onClose: (error) =>
        settle(new StoreError('UNAVAILABLE', { reason: error?.message ?? 'connection dropped' })),
    });
  });
}
