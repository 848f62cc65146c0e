import { splitLines } from '../datadriven/diff-lines.js';

/** Log levels in ascending order. The last one hides everything except errors of the harness. */
const LEVELS = ['DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL', 'NONE'] as const;

export type LogLevel = (typeof LEVELS)[number];

/** The answer to a directive: text of the harness and log lines in order. */
export class Output {
  #text = '';
  /** An index into the log levels: 0 prints the most. */
  level = 0;

  /** Whether the text of the harness is hidden too. */
  get isQuiet(): boolean {
    return this.level === LEVELS.length - 1;
  }

  get text(): string {
    return this.#text;
  }

  clear(): void {
    this.#text = '';
  }

  /** Sets the level by its name, ignoring case. Returns false if there is no such level. */
  setLevel(name: string): boolean {
    const level = LEVELS.findIndex((candidate) => candidate === name.toUpperCase());
    if (level >= 0) this.level = level;
    return level >= 0;
  }

  write(text: string): void {
    if (!this.isQuiet) this.#text += text;
  }

  writeLine(text: string): void {
    this.write(`${text}\n`);
  }

  log(level: LogLevel, text: string): void {
    if (this.level <= LEVELS.indexOf(level)) this.writeLine(`${level} ${text}`);
  }

  /** Indents everything that `run` prints by two columns and ends it with a newline. */
  indented(run: () => void): void {
    const before = this.#text;
    this.#text = '';
    try {
      run();
    } finally {
      const lines = splitLines(this.#text);
      this.#text = before + lines.map((line) => `  ${line}\n`).join('');
    }
  }
}

/** The names of all levels, as printed in an error. */
export const LEVEL_NAMES: string = `[${LEVELS.join(' ')}]`;
