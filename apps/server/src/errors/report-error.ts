import { isFlotillaError, toFlotillaError, withOutcome } from '@flotilla/errors/internal';
import { isNotCapable, printable, printableJson } from '@flotilla/node/internal';
import { CommanderError } from 'commander';
import { ConditionFailed, ExitCode, exitCodeOf, NotFound, WithExitCode } from './exit-code.js';

/** An error as `--json` prints it on standard error, in one line; docs/reference/commands.md describes it. */
interface ErrorReport {
  /** A code of `FlotillaError`, `NotFound` or `ConditionFailed`. */
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
  /** `unknown`: the command may have been applied. */
  readonly outcome: 'definite' | 'unknown';
  readonly exitCode: number;
}

/**
 * Reports what went wrong and whether anything was applied, for people or as JSON; returns the exit code.
 *
 * @param sendsChanges False for a command that only reads, or works on local files
 */
export function reportError(
  error: unknown,
  print: (text: string) => void,
  form: 'text' | 'json' = 'text',
  sendsChanges: boolean = true,
): number {
  // Errors quote wrong arguments, and a token may be among them.
  const write = (text: string): void => print(text.replaceAll(/eyJ[\w-]*\.[\w-]+\.[\w-]+/g, '<token>'));
  // Help and version were asked for and printed.
  if (error instanceof CommanderError && error.exitCode === 0) return ExitCode.ok;
  // A command group without a subcommand: its help was printed.
  if (error instanceof CommanderError && error.code === 'commander.help') return ExitCode.usage;
  const report: ErrorReport = sendsChanges
    ? reportOf(error)
    : { ...reportOf(nothingApplied(error)), outcome: 'definite' };
  if (form === 'json') {
    write(`${printableJson(report)}\n`);
    return report.exitCode;
  }
  write(`flotilla: ${printableMessage(isExpected(error) ? report.message : stackOf(error))}\n`);
  // The message of a partial delete or import already says what was applied.
  const isExplained = 'deleted' in report.details || 'imported' in report.details;
  if (report.outcome === 'unknown' && !isExplained) write('It may or may not have been applied.\n');
  if (error instanceof CommanderError) write('(see --help)\n');
  return report.exitCode;
}

/** Keeps a line break only before an indented line, so that quoted text cannot pass for a message of its own. */
function printableMessage(message: string): string {
  return message.split('\n  ').map(printable).join('\n  ');
}

/** The same error, for work that has sent no change to a cluster: nothing can have been applied. */
export function nothingApplied(error: unknown): unknown {
  if (!isFlotillaError(error) || error.outcome === 'definite') return error;
  return withOutcome(error, 'definite');
}

function reportOf(error: unknown): ErrorReport {
  if (error instanceof WithExitCode) return { ...reportOf(error.cause), exitCode: error.exitCode };
  if (isFlotillaError(error)) {
    const { code, message, details, outcome } = error;
    return { code, message, details, outcome, exitCode: exitCodeOf(error) };
  }
  if (error instanceof CommanderError) {
    const reason = error.message.replace(/^error: /, '').replace('\n(Did you mean', ' (Did you mean');
    return refusal('InvalidArgument', reason, { argument: 'command line', reason }, ExitCode.usage);
  }
  if (error instanceof NotFound || error instanceof ConditionFailed)
    return refusal(error.name, error.message, {}, exitCodeOf(error));
  if (isNotCapable(error)) return reportOf(toFlotillaError(error));
  const reason = error instanceof Error ? error.message : String(error);
  return { code: 'Internal', message: reason, details: { reason }, outcome: 'unknown', exitCode: ExitCode.failure };
}

function refusal(code: string, message: string, details: ErrorReport['details'], exitCode: ExitCode): ErrorReport {
  return { code, message, details, outcome: 'definite', exitCode };
}

function isExpected(error: unknown): boolean {
  const isSystemError = error instanceof Error && 'syscall' in error;
  return (
    isFlotillaError(error) ||
    error instanceof CommanderError ||
    error instanceof NotFound ||
    error instanceof ConditionFailed ||
    error instanceof WithExitCode ||
    isNotCapable(error) ||
    isSystemError
  );
}

/** Stacks are for bugs of ours only. */
function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
