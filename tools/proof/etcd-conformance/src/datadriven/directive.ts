/** An argument of a directive: `key`, `key=value` or `key=(value, value)`. */
export interface DirectiveArgument {
  readonly key: string;
  /** Empty for a bare word; one empty string for `key=`. */
  readonly values: readonly string[];
}

/** A command of a data-driven file with its expected answer. */
export interface Directive {
  /** Line number of the command in its file, from 1. */
  readonly line: number;
  /** The command as written, with continuation lines joined. */
  readonly source: string;
  readonly command: string;
  readonly arguments: readonly DirectiveArgument[];
  /** The lines between the command and `----`, trimmed. */
  readonly input: string;
  /** The expected answer, ending with a newline; empty if there is none. */
  readonly expected: string;
}

/** An error in the text of a data-driven file or in the arguments of a directive. */
export class DirectiveError extends Error {
  override readonly name = 'DirectiveError';
}
