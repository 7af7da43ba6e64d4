import type { Clock, FileSystem } from '@azimuth/common';
import { fileStamp, StoreError } from '@azimuth/common';

import { checkCertificate } from './adapters/https-server';
import type { ServerCertificate } from './adapters/https-server';
import type { GatewayConfig } from './gateway-config';

const POLL_INTERVAL_MS = 5_000;

/** Loads the HTTPS certificate and key. @throws StoreError INVALID_ARGUMENT if they are invalid */
export function loadServerCertificate(
  files: FileSystem,
  { httpsCertificate, httpsKey }: Pick<GatewayConfig, 'httpsCertificate' | 'httpsKey'>,
): ServerCertificate {
  if (httpsCertificate === undefined || httpsKey === undefined) {
    throw new StoreError('INVALID_ARGUMENT', {
      configuration: 'httpsPort needs httpsCertificate and httpsKey',
    });
  }
  try {
    const certificate = {
      certPem: files.readFileSync(httpsCertificate),
      keyPem: files.readFileSync(httpsKey),
    };
    // Check now, and not at the first handshake, that the key belongs to the certificate.
    checkCertificate(certificate);
    return certificate;
  } catch (error) {
    throw new StoreError(
      'INVALID_ARGUMENT',
      { httpsCertificate, configuration: 'not a certificate and its key' },
      error,
    );
  }
}

/**
 * Calls `onChange` when the certificate or key file changes, until the returned function is called.
 * It polls, because Kubernetes updates a secret by swapping a directory symlink.
 */
export function watchCertificate(
  { files, clock }: { readonly files: FileSystem; readonly clock: Clock },
  { httpsCertificate, httpsKey }: Pick<GatewayConfig, 'httpsCertificate' | 'httpsKey'>,
  onChange: () => void,
): () => void {
  const paths = [httpsCertificate, httpsKey].filter((path) => path !== undefined);
  if (paths.length === 0) return () => undefined;
  const stamp = (): string => paths.map((path) => fileStamp(files, path)).join();
  let known = stamp();
  const poll = (): void => {
    cancel = clock.schedule(POLL_INTERVAL_MS, poll);
    const previous = known;
    known = stamp();
    if (known !== previous) onChange();
  };
  let cancel = clock.schedule(POLL_INTERVAL_MS, poll);
  return () => cancel();
}
