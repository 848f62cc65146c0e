import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidArgument, isBytes, shown } from '@flotilla/errors/internal';
import type { Command, PinnedSnapshot, StateMachine } from '../state-machine.js';

/**
 * Applies commands, and checks the results on every replica: only one of them answers the caller, but all must stop
 * alike.
 *
 * @throws what `apply` throws, or a TypeError that says what it must return
 */
export function applyChecked(machine: StateMachine, commands: readonly Command[]): readonly Uint8Array[] {
  const results = machine.apply(commands);
  const badResult = (what: string): TypeError =>
    new TypeError(`apply must return an array with one Uint8Array for each command, and returned ${what}`);
  if (!(Array.isArray(results) as boolean)) throw badResult(shown(results));
  if (results.length !== commands.length) throw badResult(`${results.length} results for ${commands.length} commands`);
  for (const result of results) if (!isBytes(result)) throw badResult(`one with ${shown(result)}`);
  return results;
}

/** Asks whether a command may enter the log. A throw refuses it too, with an error that can travel to another node. */
export function refusalOf(machine: StateMachine, command: Uint8Array): FlotillaError | undefined {
  let cause: unknown;
  try {
    cause = machine.refusal?.(command);
    if (cause === undefined || cause === null || cause === false) return undefined;
  } catch (error) {
    cause = error;
  }
  if (isFlotillaError(cause)) return cause;
  const reason = cause instanceof Error ? cause.message : shown(cause);
  return invalidArgument('command', reason, { message: `the state machine refused the command: ${reason}`, cause });
}

/** Pins a state. Each error of the state machine goes to `failed` and is rethrown. Disk errors do not go there. */
export function pinChecked(machine: StateMachine, failed: (error: unknown) => void): PinnedSnapshot {
  const reported = <T>(call: () => T): T => {
    try {
      return call();
    } catch (error) {
      failed(error);
      throw error;
    }
  };
  const pinned = reported(() => checkPinned(machine.snapshot()));
  return {
    async *read() {
      try {
        for await (const chunk of pinned.read()) {
          if (!isBytes(chunk)) throw new TypeError(`a snapshot must yield Uint8Arrays, and yielded ${shown(chunk)}`);
          yield chunk;
        }
      } catch (error) {
        failed(error);
        throw error;
      }
    },
    release: () => reported(() => pinned.release()),
  };
}

function checkPinned(pinned: PinnedSnapshot): PinnedSnapshot {
  const given = pinned as Partial<PinnedSnapshot> | null | undefined;
  if (typeof given?.read === 'function' && typeof given.release === 'function') return pinned;
  throw new TypeError(
    `snapshot must return an object with the methods read and release, and returned ${shown(pinned)}`,
  );
}
