import type { ConsoleConfig } from './console-config';

type Ports = Readonly<
  Record<'httpPort', number> & Record<'httpsPort' | 'consolePort', number | null>
>;

/**
 * Derives the console URL from an S3 request's Host header, and vice versa. Unless the URLs are
 * configured, it assumes that the two public ports are as far apart as the two listening ports.
 */
export class PublicUrls {
  readonly #config: Pick<ConsoleConfig, 'consoleUrl' | 'publicUrl'>;
  #ports: Ports = { httpPort: 0, httpsPort: null, consolePort: null };

  constructor(config: Pick<ConsoleConfig, 'consoleUrl' | 'publicUrl'>) {
    this.#config = config;
  }

  learnPorts(ports: Ports): void {
    this.#ports = ports;
  }

  /** Returns the console's origin. Null if it is off, or behind a proxy without `consoleUrl`. */
  console(s3Host: string): string | null {
    const { httpPort, httpsPort, consolePort } = this.#ports;
    if (consolePort === null) return null;
    const from = portOf(s3Host) === httpsPort ? httpsPort : httpPort;
    return this.#config.consoleUrl ?? this.#moved(s3Host, consolePort - from);
  }

  /** Returns the S3 endpoint's origin. Null behind a proxy without `publicUrl`. */
  s3(consoleHost: string): string | null {
    const { httpPort, httpsPort, consolePort } = this.#ports;
    const distance = (httpsPort ?? httpPort) - (consolePort ?? 0);
    return this.#config.publicUrl ?? this.#moved(consoleHost, distance);
  }

  #moved(host: string, distance: number): string | null {
    const scheme = this.#ports.httpsPort === null ? 'http' : 'https';
    const url = `${scheme}://${host.replace(/:\d+$/, '')}:${portOf(host) + distance}`;
    return URL.canParse(url) ? new URL(url).origin : null;
  }
}

/** Returns the port in a Host header, or NaN if there is none. */
function portOf(host: string): number {
  return Number(/:(\d+)$/.exec(host)?.[1]);
}
