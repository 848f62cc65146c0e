import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidArgument, isBytes, isError, limitExceeded, shown } from '@flotilla/errors/internal';
import type { Command, PinnedSnapshot, RunningQuery, StateMachine } from '../state-machine.js';
import { isThenable } from './machine-turns.js';

/** The largest answer to a query, and the largest result of a command, in bytes. */
export const ANSWER_BYTES_MAX: number = 128 * 1_048_576;

type Results = readonly Uint8Array[];

/** A state machine that keeps its state on disk. */
export type DiskMachine = StateMachine & Required<Pick<StateMachine, 'open' | 'checkpoint' | 'close'>>;

/** It takes all three methods, since a machine in memory may use one of these names for something else. */
export function isOnDisk(machine: StateMachine): machine is DiskMachine {
  return (
    typeof machine.checkpoint === 'function' &&
    typeof machine.open === 'function' &&
    typeof machine.close === 'function'
  );
}

/**
 * Applies commands, and checks the results on every replica: only one of them answers the caller, but all must stop
 * alike.
 *
 * @throws what `apply` throws, or a TypeError that says what it must return
 */
export function applyChecked(machine: StateMachine, commands: readonly Command[]): Results | Promise<Results> {
  const results = machine.apply(machine.leavesCommandsUnchanged === true ? commands : commands.map(copyOf));
  if (!isThenable(results)) return checkedResults(results, commands);
  return Promise.resolve(results).then((awaited) => checkedResults(awaited, commands));
}

/** The same, where a machine must not return a promise. */
export function applyAtOnce(machine: StateMachine, commands: readonly Command[]): Results {
  const results = applyChecked(machine, commands);
  if (!isThenable(results)) return results;
  // The error below stops the caller, whatever becomes of the promise.
  results.catch(() => undefined);
  throw new TypeError('apply must be synchronous here, and returned a promise');
}

function checkedResults(results: Results, commands: readonly Command[]): Results {
  const badResult = (what: string): TypeError =>
    new TypeError(`apply must return an array with one Uint8Array for each command, and returned ${what}`);
  if (!(Array.isArray(results) as boolean)) throw badResult(shown(results));
  if (results.length !== commands.length) throw badResult(`${results.length} results for ${commands.length} commands`);
  for (const result of results) if (!isBytes(result)) throw badResult(`one with ${shown(result)}`);
  return results;
}

/** The log keeps the bytes of a command for followers, and a state machine may change them as part of its state. */
function copyOf({ index, term, data, vshard }: Command): Command {
  const copy = new Uint8Array(data);
  return vshard === undefined ? { index, term, data: copy } : { index, term, data: copy, vshard };
}

/** Asks whether a command may enter the log. A throw refuses it too, with an error that can travel to another node. */
export function refusalOf(machine: StateMachine, command: Uint8Array): FlotillaError | undefined {
  let cause: unknown;
  try {
    cause = machine.refusal?.(machine.leavesCommandsUnchanged === true ? command : new Uint8Array(command));
    if (cause === undefined || cause === null || cause === false) return undefined;
  } catch (error) {
    cause = error;
  }
  if (isFlotillaError(cause)) return cause;
  const reason = isError(cause) ? cause.message : shown(cause);
  return invalidArgument('command', reason, { message: `the state machine refused the command: ${reason}`, cause });
}

/** Answers a query. @throws a FlotillaError, which can travel to another node */
export function queryChecked(
  machine: StateMachine,
  question: Uint8Array,
  context: RunningQuery,
): Uint8Array | Promise<Uint8Array> {
  const refuse = (cause: unknown): never => refuseQuery(cause, context);
  try {
    if (machine.query === undefined) throw new TypeError('it has no method query');
    const answer = machine.query(question, context);
    if (!isThenable(answer)) return checkedAnswer(answer);
    // A query that has ended early may have only a part of its answer.
    const ifWhole = (awaited: unknown): Uint8Array => (context.signal.throwIfAborted(), checkedAnswer(awaited));
    return Promise.resolve(answer).then(ifWhole).catch(refuse);
  } catch (cause) {
    return refuse(cause);
  }
}

/** Throws what a machine has thrown in a query, as a FlotillaError. */
export function refuseQuery(cause: unknown, { signal }: RunningQuery): never {
  // An engine has errors of its own for an aborted read. The caller should ask again.
  signal.throwIfAborted();
  if (isFlotillaError(cause)) throw cause;
  const reason = isError(cause) ? cause.message : shown(cause);
  throw invalidArgument('question', reason, { message: `the state machine refused the query: ${reason}`, cause });
}

function checkedAnswer(answer: unknown): Uint8Array {
  if (!isBytes(answer)) throw new TypeError(`query must return a Uint8Array, and returned ${shown(answer)}`);
  if (answer.length > ANSWER_BYTES_MAX) throw answerTooLarge(answer);
  // The answer may be part of the state, which the caller must not be able to change.
  return new Uint8Array(answer);
}

export function answerTooLarge({ length }: Uint8Array): FlotillaError {
  const message = `the state machine has answered with ${length} bytes, and ${ANSWER_BYTES_MAX} are allowed`;
  return limitExceeded('bytes of an answer', ANSWER_BYTES_MAX, length, message);
}

/**
 * Restores a state, and checks that the machine looked at it. Otherwise the replica would go on with another state.
 *
 * @throws what `restore` throws, or a TypeError
 */
export async function restoreChecked(machine: StateMachine, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  let wasRead = false;
  const reader = chunks[Symbol.asyncIterator]();
  const watched: AsyncIterableIterator<Uint8Array> = {
    next: () => {
      wasRead = true;
      return reader.next();
    },
    [Symbol.asyncIterator]: () => watched,
  };
  await machine.restore(watched);
  if (wasRead) return;
  for await (const chunk of watched) {
    if (chunk.length > 0) throw new TypeError('restore must read its chunks with for await, and read none of them');
  }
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

/** Resolves to whether more of the vShard is left. @throws what `dropVshard` throws, or a TypeError */
export async function dropChecked(machine: StateMachine, vshard: number): Promise<boolean> {
  const isLeft: unknown = await machine.dropVshard?.(vshard);
  if (typeof isLeft === 'boolean') return isLeft;
  throw new TypeError(`dropVshard must return whether more is left, and returned ${shown(isLeft)}`);
}
