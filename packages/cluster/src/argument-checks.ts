import { BYTES, check, checkOptions, DURATION, FUNCTION, record, type Rules, SIGNAL } from '@flotilla/errors';

const WAIT_RULES: Rules = { signal: SIGNAL, timeoutMs: DURATION };

/** Checks the options of a call that waits. @throws InvalidArgument */
export function checkWait(options: unknown): void {
  checkOptions(options, WAIT_RULES);
}

/** Checks a proposal before it is forwarded, since encoding would hide a wrong type. @throws InvalidArgument */
export function checkProposal(command: unknown, options: unknown): void {
  check('command', command, BYTES);
  checkWait(options);
}

/** Checks that a state machine has its methods. Some are first called hours after the start. @throws InvalidArgument */
export function checkStateMachine(argument: string, machine: unknown): void {
  const methods = record(argument, machine);
  for (const name of ['apply', 'snapshot', 'restore']) check(`${argument}.${name}`, methods[name], FUNCTION);
}
