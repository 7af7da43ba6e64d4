const WIDTH = 30;
const CLEAR_LINE = '\r\u001b[K';

/** A progress bar below the command's output. Drawn only in a terminal. */
export class ProgressBar {
  readonly #terminal: ((text: string) => void) | undefined;
  #isDrawn = false;

  constructor(terminal: ((text: string) => void) | undefined) {
    this.#terminal = terminal;
  }

  /** Redraws the bar. `share` is the completed fraction, from 0 to 1. */
  draw(share: number, label = ''): void {
    const done = Math.max(0, Math.min(1, share || 0));
    const bar = '█'.repeat(Math.round(done * WIDTH)).padEnd(WIDTH, '░');
    this.#terminal?.(`${CLEAR_LINE}${bar} ${Math.floor(100 * done)} % ${label}`);
    this.#isDrawn = true;
  }

  /** Erases the bar. Call it before printing other output. */
  clear(): void {
    if (this.#isDrawn) this.#terminal?.(CLEAR_LINE);
    this.#isDrawn = false;
  }
}
