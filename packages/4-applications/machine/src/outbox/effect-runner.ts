import { type ClusterNode, type Peers, reportEvent } from '@flotilla/cluster/internal';
import { shown } from '@flotilla/errors/internal';
import { copyKindOf } from '@flotilla/kv/internal';
import { decodeOutboxItem, intactOutboxItem, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { ANY_VERSION } from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import { versionsOf } from '../define-machine.js';
import type { MemberDeploys } from '../deploys/member-deploys.js';
import { isHeld } from '../instance/import-hold.js';
import { headIn } from '../instance/stored-instance.js';
import type { Leadership } from '../leader/leadership.js';
import type { AnyMachine } from '../machine-types.js';
import type { MachinesByName } from '../named-machines.js';
import type { CheckedClock } from '../replica/checked-clock.js';
import type { MemberCode } from '../replica/member-code.js';
import { type Attempts, memberOfRunner, doneOrAborted } from './attempts.js';
import { CRASHES_MAX, CrashGuard } from './crash-guard.js';
import { type Effect, type EffectCode, eventFieldsOf } from './effect-code.js';
import { interrupted, NO_RUNNER } from './effect-item.js';
import type { RunnerStatus } from './effect-requests.js';
import { EffectSlots } from './effect-slots.js';
import { effectAmong } from './effect-version.js';
import type { WorkQueue } from './outbox-index.js';
import { type Pause, type Turn, valueAt } from './outbox-keeper.js';
import type { Recorder } from './recorder.js';
import { StartGate } from './start-gate.js';

/** How often a leader asks about an attempt on another member (ms). It learns of the attempt's end without asking. */
const POLL_MS = 500;

interface RunnerParts {
  readonly node: ClusterNode;
  readonly peers: Peers;
  readonly runtime: Runtime;
  readonly clock: CheckedClock;
  readonly machines: MachinesByName;
  readonly members: MemberCode;
  readonly deploys: () => MemberDeploys | undefined;
  readonly leadership: Leadership;
  readonly recorder: Recorder;
  readonly attempts: Attempts;
  readonly code: EffectCode;
}

/**
 * Decides on the leader when an effect starts. Only the process that its item names as the runner may start it. The
 * command's own entry names the first, so that a new effect waits for no second entry. Any other process asks the
 * runner what has become of the effect, and then logs that it takes over. So even an attempt that kills its process is
 * counted.
 */
export class EffectRunner {
  readonly #parts: RunnerParts;
  readonly #gate: StartGate;
  readonly #guard: CrashGuard;
  readonly #slots: EffectSlots;
  /** When the pause with this `retryAtMs` ends, by the monotonic clock. */
  readonly #pauses = new WeakMap<WorkQueue, { readonly retryAtMs: number; readonly until: number }>();

  constructor(parts: RunnerParts) {
    this.#parts = parts;
    this.#gate = new StartGate(parts.runtime);
    this.#guard = new CrashGuard(parts.runtime);
    this.#slots = new EffectSlots(parts.peers, parts.runtime);
  }

  async run(turn: Turn): Promise<Pause | undefined> {
    const begunEarlier = this.#parts.attempts.recordOf(turn);
    if (begunEarlier !== undefined) return this.#waitFor(turn, begunEarlier);
    const stored = valueAt(turn, turn.queue.prefix);
    const item = stored && decodeOutboxItem(stored);
    // After a split, the old index lags until the keeper's next check.
    if (stored === undefined || item === undefined || item.parked === true) return { reason: 'the effect has moved' };
    return this.#pauseAfterFailure(turn, item) ?? this.#runDue(turn, stored, item);
  }

  async #runDue(turn: Turn, stored: Uint8Array, found: StoredOutboxItem): Promise<Pause | undefined> {
    const { node, runtime, recorder } = this.#parts;
    this.#checkRelease(turn);
    const status = await this.#statusOfRunner(turn, found);
    if (status === 'busy') {
      // The turn keeps its place in the pool, so that the attempt counts for the limit wherever it runs.
      do await delay(runtime, POLL_MS, turn.signal);
      while ((await this.#statusOfRunner(turn, found)) === 'busy');
      return undefined;
    }
    const item = status === 'gone' ? interrupted(found, 'crash') : found;
    const { name, crashes = 0 } = item;
    const ms = status === 'gone' ? this.#guard.pauseAfter(found.runner, crashes) : 0;
    if (ms > 0) return { reason: `a member was lost while it ran the effect ${shown(name)}`, ms };
    if (status === 'gone' && crashes > CRASHES_MAX) {
      await recorder.replace(turn, stored, { ...item, parked: true });
      reportEvent(node, { name: 'effect.parked', ...eventFieldsOf(turn.address, item) });
      return undefined;
    }
    const effect = this.#codeFor(turn, item);
    if (typeof effect === 'string') return { reason: effect };
    return this.#waitFor(
      turn,
      this.#guard.inTurn(crashes, () => this.#attempt(turn, stored, item, effect)),
    );
  }

  async #statusOfRunner({ address, queue }: Turn, { runner }: StoredOutboxItem): Promise<RunnerStatus> {
    const { peers, attempts } = this.#parts;
    if (runner === NO_RUNNER || runner === attempts.runner) return 'idle';
    // A runner that the item does not name has aborted its attempts when it stopped leading.
    if (runner === undefined) return 'gone';
    // Each effect of a backlog would otherwise wait for a timeout of its own.
    if (this.#guard.isGone(runner) && !peers.isAlive(memberOfRunner(runner))) return 'gone';
    const status = await attempts.statusAt({ to: address.key, suffix: queue.prefix, runner });
    if (status !== 'gone') this.#guard.answered(runner);
    return status;
  }

  /** See `EffectCode.find`. @throws {FlotillaError} NotReady if a member with newer code takes the group */
  #codeFor({ group, store, address }: Turn, item: StoredOutboxItem): Effect | string {
    const { code, machines, members, leadership } = this.#parts;
    const { machine } = address;
    if (!machines.has(machine)) return code.find(machine, item, 0);
    // If the version is unknown, the best guess is that of the instance's last command.
    const version = item.version ?? (headIn(store, address.stored).version || members.choice(machine).version);
    const effect = code.find(machine, item, version);
    if (typeof effect === 'string' && !members.isFit(machine))
      leadership.handOverTo(group, members.choice(machine).fitMembers);
    const deploys = this.#parts.deploys()?.byMachine.get(machine);
    if (deploys === undefined) return effect;
    const versions = versionsOf(machines.get(machine) as AnyMachine);
    const missing =
      typeof effect === 'string'
        ? effect
        : deploys.obstacleToEffect(item, effectAmong(versions, item.name, version)?.run);
    const newer = missing === undefined ? undefined : deploys.newerFor(ANY_VERSION, group);
    if (newer !== undefined) deploys.leaveTo(newer, group);
    return missing ?? effect;
  }

  async #attempt(turn: Turn, stored: Uint8Array, item: StoredOutboxItem, effect: Effect): Promise<void> {
    const { attempts, recorder, code } = this.#parts;
    const { address, queue } = turn;
    const { runner } = attempts;
    const freeSlot = await this.#takeSlot(turn, item);
    try {
      if (item.runner !== runner && this.#mayStart(turn))
        await recorder.replace(turn, stored, { ...item, runner, retryAtMs: undefined });
      await this.#gate.pass();
      // Meanwhile a command may have cancelled the effect, or another member may have led the group.
      const own = intactOutboxItem(valueAt(turn, queue.prefix));
      if (own?.runner !== runner || !this.#mayStart(turn)) return;
      this.#checkRelease(turn);
      await attempts.make(turn, own, (cutOff) =>
        code.attempt(effect, address, { suffix: queue.prefix, item: own }, cutOff),
      );
    } finally {
      freeSlot?.();
    }
  }

  /** Waits until the effect's `concurrency` lets it start. Resolves to the function that frees its slot. */
  async #takeSlot(turn: Turn, { name, concurrency }: StoredOutboxItem): Promise<(() => void) | undefined> {
    if (concurrency === undefined) return undefined;
    turn.queue.pool.awaitingSlot.add(turn.queue);
    try {
      return await this.#slots.take(`${turn.address.machine} ${name}`, concurrency, turn.signal);
    } finally {
      turn.queue.pool.awaitingSlot.delete(turn.queue);
    }
  }

  /** @throws {FlotillaError} NotReady if this member's release is withdrawn, or held to other groups */
  #checkRelease({ address, group }: Turn): void {
    this.#parts.deploys()?.byMachine.get(address.machine)?.checkMayRun(group);
  }

  #mayStart(turn: Turn): boolean {
    const { attempts, leadership } = this.#parts;
    const { store, address } = turn;
    if (isHeld(store, address.stored) || copyKindOf(store, address.stored) !== undefined) return false;
    // After a split, the turn of the old index lasts until the keeper's next check.
    return attempts.mayStart && !turn.signal.aborted && leadership.leads(turn.group) && !attempts.recordOf(turn);
  }

  /** The turn ends with the leadership, but its attempt goes on. */
  async #waitFor(turn: Turn, attempt: Promise<void>): Promise<Pause | undefined> {
    await doneOrAborted(attempt, turn.signal);
    const stored = valueAt(turn, turn.queue.prefix);
    return stored && this.#pauseAfterFailure(turn, decodeOutboxItem(stored));
  }

  /** The pause is stored, so that it also holds under the next leader. */
  #pauseAfterFailure({ queue }: Turn, { name, retryAtMs, pauseMs = 0 }: StoredOutboxItem): Pause | undefined {
    if (retryAtMs === undefined) return undefined;
    const { runtime, clock } = this.#parts;
    const known = this.#pauses.get(queue);
    const until =
      known?.retryAtMs === retryAtMs ? known.until : runtime.now() + Math.min(pauseMs, retryAtMs - clock.nowMs());
    this.#pauses.set(queue, { retryAtMs, until });
    const ms = until - runtime.now();
    return ms > 0 ? { reason: `the effect ${shown(name)} fails`, ms } : undefined;
  }
}
