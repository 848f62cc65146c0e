import type { Directive } from './directive.js';

/** Answers the directives of one file in order. Its state is used for that file only. */
export type DirectiveHandler = (directive: Directive) => string;

/** A directive and its actual answer. */
export interface DirectiveOutcome {
  readonly directive: Directive;
  /** Ends with a newline unless empty. */
  readonly actual: string;
  readonly passed: boolean;
}

/**
 * Runs all directives, even after a difference, as later answers show its effect. If the handler throws, the text of
 * the error is the answer, which never matches an expected answer by accident.
 */
export function runDirectives(directives: readonly Directive[], handle: DirectiveHandler): readonly DirectiveOutcome[] {
  return directives.map((directive) => {
    const actual = withFinalNewline(answer(directive, handle));
    return { directive, actual, passed: actual === directive.expected };
  });
}

function answer(directive: Directive, handle: DirectiveHandler): string {
  try {
    return handle(directive);
  } catch (error) {
    return `thrown by ${directive.command}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

function withFinalNewline(text: string): string {
  return text === '' || text.endsWith('\n') ? text : `${text}\n`;
}
