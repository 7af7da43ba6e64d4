import type { ConsoleConfig } from './console-config';

type Ports = Readonly<
  Record<'httpPort', number> & Record<'httpsPort' | 'consolePort', number | null>
>;

/**
 * Finds the console from the address at which a browser has reached S3, and the other way round.
 * Without settings, it assumes that a container maps all ports by the same distance.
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

  /** Null without a console, and behind a proxy that the settings do not describe. */
  console(s3Host: string): string | null {
    const { httpPort, httpsPort, consolePort } = this.#ports;
    if (consolePort === null) return null;
    const from = portOf(s3Host) === httpsPort ? httpsPort : httpPort;
    return this.#config.consoleUrl ?? this.#moved(s3Host, consolePort - from);
  }

  /** Null behind a proxy that the settings do not describe. */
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

/** NaN when the host has none. */
function portOf(host: string): number {
  return Number(/:(\d+)$/.exec(host)?.[1]);
}
