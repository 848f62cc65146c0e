/** Second screen, no cursor and no line wrap; and back (private modes of xterm). */
const ENTER = '\u001B[?1049h\u001B[?25l\u001B[?7l';
const LEAVE = '\u001B[?7h\u001B[?25h\u001B[?1049l';
const HOME = '\u001B[H';
const CLEAR_LINE = '\u001B[K';
const CLEAR_BELOW = '\u001B[J';
const CTRL_C = '\u0003';
/** The height of a terminal that does not report it. */
const ROWS = 24;

/** The whole terminal, redrawn in place. Disposing restores its previous content. */
export class Screen implements Disposable {
  readonly #quit = new AbortController();
  #lines: (rows: number) => readonly string[] = () => ['measuring; q ends it'];

  readonly #draw = (): void => {
    const lines = this.#lines(Math.max(1, (process.stdout.rows || ROWS) - 1));
    process.stdout.write(HOME + lines.map((line) => `${CLEAR_LINE}${line}\r\n`).join('') + CLEAR_BELOW);
  };

  readonly #pressed = (keys: Buffer): void => {
    if (keys.includes('q') || keys.includes(CTRL_C)) this.#quit.abort();
  };

  constructor() {
    process.stdout.on('resize', this.#draw).write(ENTER);
    if (process.stdin.isTTY) process.stdin.setRawMode(true).on('data', this.#pressed);
    this.#draw();
  }

  /** Aborts when q or Ctrl-C is pressed. */
  get quit(): AbortSignal {
    return this.#quit.signal;
  }

  /** Draws the lines now, and again when the size of the terminal changes. */
  show(lines: (rows: number) => readonly string[]): void {
    this.#lines = lines;
    this.#draw();
  }

  [Symbol.dispose](): void {
    if (process.stdin.isTTY) process.stdin.setRawMode(false).off('data', this.#pressed).pause();
    process.stdout.off('resize', this.#draw).write(LEAVE);
  }
}
