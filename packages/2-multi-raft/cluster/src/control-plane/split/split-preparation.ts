import { aborted, type FlotillaError, isFlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { childrenOf } from '@flotilla/routing/internal';
import { delay } from '@flotilla/runtime';
import { nodeStops } from '../../host/errors.js';
import type { ControlContext } from '../control/control-context.js';
import type { PendingSplit } from '../metadata/metadata-state.js';
import { checkSplit, checkSplitsOnDisk, nextChild } from '../metadata/split-changes.js';
import { type CopyRequests, POLL_MS } from './copy-requests.js';
import type { SplitFailure } from './disk-forks.js';

/** A preparation is given up if a voter's copy keeps failing, or no majority answers, for this long (ms). */
const FAILING_MS = 30_000;
/** The longest pause while the voters copy for another split (ms). */
const BUSY_MS_MAX = 2_000;
/** How long the status says why a split did not begin (ms). */
const REPORTED_MS = 900_000;
/** The failures of a voter that another attempt would meet again. */
const LASTING: readonly string[] = ['StorageFull', 'InvalidArgument', 'InvalidConfig', 'Overloaded', 'Internal'];
/** Each copy for a split that has not begun expects the same id for its child, so a node makes one at a time. */
export const UNBEGUN_COPIES = 'copies for splits that have not begun';

interface Refusal {
  readonly error: FlotillaError;
  readonly atMs: number;
  /** How many the group had then. */
  readonly children: number;
}

/**
 * Has the voters of a group on disk copy the leaving data before its split begins. Group 0 knows nothing of that. So
 * the group can still move or replace a voter, and giving up changes nothing.
 */
export class SplitPreparation {
  readonly #context: ControlContext;
  readonly #requests: CopyRequests;
  readonly #refusals = new Map<number, Refusal>();

  constructor(context: ControlContext, requests: CopyRequests) {
    this.#context = context;
    this.#requests = requests;
  }

  /** The recent ones, for groups that have not been split since, also through another node. */
  refusals(): SplitFailure[] {
    const sinceMs = this.#context.runtime.now() - REPORTED_MS;
    return [...this.#refusals].flatMap(([group, { error, atMs, children }]) =>
      atMs > sinceMs && children === this.#childrenOf(group) ? [{ group, error }] : [],
    );
  }

  #childrenOf(group: number): number {
    return childrenOf(this.#context.view.state.routing, group).length;
  }

  /** Resolves when the copies have caught up. The caller then begins the split, or they expire. */
  async run(parent: number, vshards: readonly number[], isWanted: () => boolean): Promise<void> {
    const { view, runtime, stopping, onEvent } = this.#context;
    let split: PendingSplit | undefined;
    try {
      for (let workedAtMs = runtime.now(); ; await delay(runtime, POLL_MS, stopping)) {
        checkSplitsOnDisk(view.state);
        checkSplit(view.state, parent, { vshards });
        split = { parent, child: nextChild(view.state), vshards };
        const { states, errors, hasAnsweringMajority } = await this.#requests.poll(split);
        if (!isWanted()) throw aborted('the split was given up before it began', { outcome: 'definite' });
        if (errors.some(isBusy)) {
          // Two splits may each have a copy on some of the voters. So both let go, and one comes back first.
          await this.#requests.poll(split, false);
          await delay(runtime, runtime.random() * BUSY_MS_MAX, stopping);
          workedAtMs = runtime.now();
          continue;
        }
        const lasting = errors.find(({ code }) => LASTING.includes(code));
        if (lasting !== undefined) throw lasting;
        if (errors.length === 0 && hasAnsweringMajority) {
          workedAtMs = runtime.now();
          if (!states.includes('copying') && split.child === nextChild(view.state)) break;
        } else if (runtime.now() > workedAtMs + FAILING_MS) {
          throw errors[0] ?? notReady(`group ${parent} cannot be split now: too few of its voters answer`);
        }
      }
    } catch (thrown) {
      if (stopping.aborted) throw nodeStops();
      if (split !== undefined) await this.#requests.poll(split, false);
      const error = toFlotillaError(thrown);
      // A move of the group ends by itself.
      if (error.code !== 'NotReady' && error.code !== 'Aborted') {
        this.#refusals.set(parent, { error, atMs: runtime.now(), children: this.#childrenOf(parent) });
        onEvent({ name: 'split.deferred', group: parent, error: error.message });
      }
      throw error;
    }
  }
}

function isBusy(error: FlotillaError): boolean {
  return isFlotillaError(error, 'Overloaded') && error.details.resource === UNBEGUN_COPIES;
}
