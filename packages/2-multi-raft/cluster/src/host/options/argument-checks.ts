import {
  BYTES,
  check,
  checkOptions,
  checkUnknownOptions,
  DURATION,
  FUNCTION,
  invalidArgument,
  type KnownOptions,
  record,
  type Rules,
  SIGNAL,
} from '@flotilla/errors/internal';
import { copyIntoBlock } from './command-blocks.js';

const WAIT_RULES: Rules = { signal: SIGNAL, timeoutMs: DURATION };
const UNTIMED: KnownOptions = { call: 'a call that waits without a timeout', names: ['signal'] };
/** For `checkWait` and `checkedProposal`, in calls that honour `timeoutMs`. */
export const TIMED: KnownOptions = { call: 'a call that waits for a leader', names: ['signal', 'timeoutMs'] };

/** Checks the options of a call that waits. @throws InvalidArgument */
export function checkWait(options: unknown, known: KnownOptions = UNTIMED): void {
  checkOptions(options, WAIT_RULES);
  checkUnknownOptions(options, known);
}

/** A proposal that ignored an `idempotencyKey` would apply its repeat again. */
const PROPOSAL_REFUSES = /^idempoten/;
/** Names that ask for a trial run, for a key against repeats, or for another target than the arguments give. */
const CHANGE_REFUSES =
  /^(dry.*|preview|plan.*|simulate|idempoten.*|vshards?|keys?|at|groups?|nodes?|id|voter|learner|to|from)$/;

/** Checks the options of a call that changes the cluster. @throws InvalidArgument */
export function checkChange(call: string, options: unknown, own: Rules = {}): void {
  checkOptions(options, own);
  checkWait(options, { call, names: ['signal', ...Object.keys(own)], refused: CHANGE_REFUSES });
}

/**
 * Checks bytes before they are forwarded, since encoding would hide a wrong type. Returns a copy: logs and retries keep
 * the bytes, and the caller may reuse its array at once.
 *
 * @throws InvalidArgument
 */
export function checkedCopy(argument: string, bytes: Uint8Array): Uint8Array {
  check(argument, bytes, BYTES);
  // `slice` of a Node Buffer would not copy.
  return new Uint8Array(bytes);
}

/** Checks a command and the options of its proposal. Returns a copy of the command. @throws InvalidArgument */
export function checkedProposal(command: Uint8Array, options: unknown, known: KnownOptions = UNTIMED): Uint8Array {
  check('command', command, BYTES);
  if (options !== undefined) checkWait(options, { call: known.call, names: known.names, refused: PROPOSAL_REFUSES });
  return copyIntoBlock(command);
}

/** Checks that a state machine has its methods. Some are first called hours after the start. @throws InvalidArgument */
export function checkStateMachine(argument: string, machine: unknown): void {
  const methods = record(argument, machine);
  for (const name of ['apply', 'snapshot', 'restore']) check(`${argument}.${name}`, methods[name], FUNCTION);
  // A machine in memory may use these names for something else, but hardly `checkpoint` with one of the others.
  const has = (name: string): boolean => FUNCTION.holds(methods[name]);
  if (has('checkpoint') && has('open') !== has('close')) {
    const reason = 'is missing: a machine on disk needs open, checkpoint and close';
    throw invalidArgument(`${argument}.${has('open') ? 'close' : 'open'}`, reason);
  }
}
