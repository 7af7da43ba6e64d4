import { readFileSync, unwatchFile, watchFile } from 'node:fs';

import { StoreError } from '@azimuth/common';

import { checkCertificate } from './adapters/https-server';
import type { ServerCertificate } from './adapters/https-server';
import type { GatewayConfig } from './gateway-config';

/** @throws StoreError INVALID_ARGUMENT when the files are not a certificate and its key. */
export function loadServerCertificate({
  httpsCertificate,
  httpsKey,
}: Pick<GatewayConfig, 'httpsCertificate' | 'httpsKey'>): ServerCertificate {
  if (httpsCertificate === undefined || httpsKey === undefined) {
    throw new StoreError('INVALID_ARGUMENT', {
      configuration: 'httpsPort needs httpsCertificate and httpsKey',
    });
  }
  try {
    const certificate = {
      certPem: readFileSync(httpsCertificate),
      keyPem: readFileSync(httpsKey),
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
 * Calls `onChange` when one of the files changes, until the returned function is called. It polls,
 * because Kubernetes replaces a secret by switching a link to its directory.
 */
export function watchCertificate(
  { httpsCertificate, httpsKey }: Pick<GatewayConfig, 'httpsCertificate' | 'httpsKey'>,
  onChange: () => void,
): () => void {
  const paths = [httpsCertificate, httpsKey].filter((path) => path !== undefined);
  for (const path of paths) watchFile(path, { persistent: false }, onChange);
  return () => {
    for (const path of paths) unwatchFile(path, onChange);
  };
}
