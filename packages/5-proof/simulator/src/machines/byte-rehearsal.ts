import { concat, equals } from '@flotilla/bytes';
import type { Command, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import { invalidArgument } from '@flotilla/errors/internal';
import { violated } from '../invariants/invariant.js';
import { type ByteChecks, CheckedByteMachine } from './checked-byte-machine.js';
import { brokenInvariant } from './user-invariants.js';
import { messageOf, valueText } from './value-text.js';

/** Snapshots reach `restore` in chunks of this size, whatever chunks they were written in. */
const CHUNK_BYTES = 1_024;

/**
 * Applies commands to a few copies of a machine, without a cluster, and takes and restores a snapshot around each. A
 * cluster does that only now and then, and could only tell that its replicas differ, not why.
 *
 * @throws {InvariantViolation}
 */
export async function rehearseBytes<Machine extends StateMachine>(
  checks: ByteChecks<Machine>,
  commands: readonly Uint8Array[],
): Promise<void> {
  const create = (): CheckedByteMachine<Machine> => new CheckedByteMachine(checks);
  const [original, twin, follower] = [create(), create(), create()];
  if (original.inner === twin.inner) throw invalidArgument('machine', 'machine must return a new object at each call');
  let before = await stateOf(original);
  for (const [at, data] of commands.entries()) {
    const command = { index: at + 1, term: 1, data };
    const what = `the command ${valueText(data)}`;

    const pinned = original.snapshot();
    const expected = await outcomeOf(original, command);
    const late = await bytesOf(pinned);
    const twinOutcome = await outcomeOf(twin, command);
    const unequal = difference(expected, twinOutcome);
    if (unequal !== undefined) {
      const cause = 'It probably uses a variable outside the machine, a clock or random numbers.';
      violated('determinism', `${what} differs between two machines that got the same commands: ${unequal}. ${cause}`);
    }
    if (!equals(late, before)) {
      const change = `it was ${valueText(before)} when it was taken, and ${valueText(late)} after ${what}`;
      const advice = 'snapshot() must copy the state at once, because read() runs later.';
      violated('snapshot', `the snapshot is not pinned: ${change}. ${advice}`);
    }

    const restored = create();
    await restore(restored, before, 'a new machine', 'restore() loses a part of the state, or changes its order.');
    const broken = brokenInvariant(checks.invariants, restored.inner);
    const lost = 'A part of the state is missing from snapshot() or is lost in restore().';
    if (broken !== undefined) violated('restore', `${broken} after restore() of ${valueText(before)}. ${lost}`);
    const changed = difference(expected, await outcomeOf(restored, command));
    if (changed !== undefined) violated('restore', `${what} has another effect after restore(): ${changed}. ${lost}`);
    await restore(follower, before, 'a machine with an older state', 'restore() must replace all of the old state.');

    before = expected.state;
  }
}

interface Outcome {
  readonly result: Uint8Array;
  readonly state: Uint8Array;
}

async function outcomeOf(machine: StateMachine, command: Command): Promise<Outcome> {
  // Each machine gets its own bytes, as each replica does.
  const result = concat([...(await machine.apply([{ ...command, data: Uint8Array.from(command.data) }]))]);
  return { result, state: await stateOf(machine) };
}

function difference(expected: Outcome, found: Outcome): string | undefined {
  const part = (['result', 'state'] as const).find((name) => !equals(expected[name], found[name]));
  return part && `the ${part} is ${valueText(found[part])} instead of ${valueText(expected[part])}`;
}

/** Restores a snapshot, and checks that the machine then writes the same one. */
async function restore(machine: StateMachine, state: Uint8Array, into: string, cause: string): Promise<void> {
  const what = `restore() of ${valueText(state)} into ${into}`;
  const cut = state.length > CHUNK_BYTES ? ' The snapshot came in several chunks, which may be cut anywhere.' : '';
  try {
    await machine.restore(chunksOf(state));
  } catch (error) {
    violated('restore', `${what} throws: ${messageOf(error)}.${cut}`);
  }
  const found = await stateOf(machine);
  if (!equals(found, state)) violated('restore', `${what} gives the state ${valueText(found)}. ${cause}${cut}`);
}

async function* chunksOf(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield Uint8Array.from(bytes.subarray(at, at + CHUNK_BYTES));
}

function stateOf(machine: StateMachine): Promise<Uint8Array> {
  return bytesOf(machine.snapshot());
}

async function bytesOf(pinned: PinnedSnapshot): Promise<Uint8Array> {
  try {
    const chunks: Uint8Array[] = [];
    for await (const chunk of pinned.read()) chunks.push(Uint8Array.from(chunk));
    return concat(chunks);
  } finally {
    pinned.release();
  }
}
