import { ConfChangeEnvironment } from './confchange-environment.js';
import { diffLines } from './datadriven/diff-lines.js';
import { type DirectiveHandler, type DirectiveOutcome, runDirectives } from './datadriven/run-directives.js';
import type { DataFile, FileKind } from './discover.js';
import { answerInteractionDirective } from './interaction/commands.js';
import { InteractionEnvironment } from './interaction/environment.js';
import { answerQuorumDirective } from './quorum-environment.js';

/** Runs a file in a new environment of its kind. */
export function runFile({ kind, directives }: Pick<DataFile, 'kind' | 'directives'>): readonly DirectiveOutcome[] {
  return runDirectives(directives, environmentFor(kind));
}

function environmentFor(kind: FileKind): DirectiveHandler {
  switch (kind) {
    case 'quorum':
      return answerQuorumDirective;
    case 'confchange': {
      const environment = new ConfChangeEnvironment();
      return (directive) => environment.answer(directive);
    }
    case 'interaction': {
      const environment = new InteractionEnvironment();
      return (directive) => answerInteractionDirective(environment, directive);
    }
  }
}

export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/** Counts the outcomes of one file. */
export function tally(outcomes: readonly DirectiveOutcome[]): Tally {
  const passed = outcomes.filter((outcome) => outcome.passed).length;
  return { passed, failed: outcomes.length - passed };
}

/**
 * `campaign.txt: 4 of 4 directives`, followed by each difference with its line, where `-` marks expected and `+` actual
 * text.
 */
export function describeFile(name: string, outcomes: readonly DirectiveOutcome[]): readonly string[] {
  const lines = [`${name}: ${tally(outcomes).passed} of ${outcomes.length} directives`];
  for (const { directive, actual, passed } of outcomes) {
    if (passed) continue;
    lines.push('', `${name}:${directive.line}: ${directive.source}`, ...diffLines(directive.expected, actual), '');
  }
  return lines;
}

/** The last line of the output. */
export const describeTally = ({ passed, failed }: Tally): string => `${passed} passed, ${failed} failed`;
