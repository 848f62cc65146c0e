import { utf8Encode } from '@flotilla/bytes/internal';
import type { Peers } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { InstanceState } from '@flotilla/machine-format/internal';
import type { Runtime } from '@flotilla/runtime';
import type { MachineCode } from '../instance/machine-code.js';
import { FAILS, OPEN, type Result } from './version-choice.js';
import { encodeState, STATES_BYTES_MAX, VALUES } from './version-requests.js';
import { bytesOfText, type IndexValues, LIST_BYTES_MAX, NO_VALUES, NOT_STORED_YET } from './index-code.js';
import { type IndexPlan, type PlannedLocation, signaturesOf } from './index-plan.js';

/** How long a command waits for the entries that another member computes, and how long that one then is spared (ms). */
const ASK_MS = 1_000;
const SPARED_MS = 2_000;

/** Why a list lacks a location. */
export type Gap =
  /** The leader's own function has failed. */
  | { readonly error: unknown }
  /** It has no word of the state, so tokens may hear it. `isPassing`: the next attempt may succeed. */
  | { readonly reason: string; readonly isPassing?: true };

/** The entries of one state. */
export interface Indexed {
  /** See `ENTRIES_SUFFIX`. */
  readonly list: Uint8Array;
  /** The signatures of the locations for which the list is right, one after the other. */
  readonly signatures: string;
  /** The other locations of the plan. */
  readonly gaps: ReadonlyMap<PlannedLocation, Gap>;
}

export const NOT_INDEXED: Indexed = { list: new Uint8Array(0), signatures: '', gaps: new Map() };

/** One state whose list is wanted. */
export interface ListSpec {
  readonly machine: string;
  readonly code: MachineCode;
  readonly plan: IndexPlan;
  /** It is not read after the call has returned. */
  readonly state: InstanceState;
  /** What the indexes of the state's own version give, if that is known. */
  readonly values?: IndexValues | undefined;
  /** By how many bytes the list may exceed the limit for one member's indexes. */
  readonly spareBytes?: number;
  /** Whether a location must not take room now. */
  readonly isPaused?: ((location: PlannedLocation) => boolean) | undefined;
}

const PAUSED: Gap = { reason: 'the quota is nearly full', isPassing: true };
const TOO_LONG: Gap = { reason: 'an instance has too many entries for several versions of the index' };
const TOO_LARGE: Gap = { reason: `a state is above ${STATES_BYTES_MAX} bytes, and its leader lacks the index's code` };
export const AWAITS_FIELD: Gap = {
  reason: 'it reads a generated value, which is stored once all members have its code',
};
const UNANSWERED: Gap = { reason: 'no member that has the code of the index answers', isPassing: true };

/** Computes the lists of entries on a leader. For a version whose code it lacks, it asks a member that has it. */
export class EntryLists {
  readonly #peers: Peers;
  readonly #runtime: Runtime;
  /** Until when each member that did not answer is not asked. */
  readonly #sparedUntil = new Map<number, number>();

  constructor({ peers, runtime }: { readonly peers: Peers; readonly runtime: Runtime }) {
    this.#peers = peers;
    this.#runtime = runtime;
  }

  /** Never fails. It returns a promise only if it has to ask. */
  listOf(spec: ListSpec): Indexed | Promise<Indexed> {
    const { machine, code, plan, state, isPaused } = spec;
    if (plan.locations.length === 0) return NOT_INDEXED;
    const known = state.current.version === plan.version ? spec.values : undefined;
    const hasOwn = plan.locations.some(({ holders }) => holders === undefined);
    const { values, failures } = known ?? (hasOwn ? code.indexValuesOf(plan.version, state) : NO_VALUES);
    const found = new Map<PlannedLocation, readonly string[] | Gap>();
    const foreign: PlannedLocation[] = [];
    for (const location of plan.locations) {
      if (isPaused?.(location) === true) found.set(location, PAUSED);
      else if (location.holders !== undefined) foreign.push(location);
      else
        found.set(
          location,
          values.get(location.index) ?? declaredBefore(spec, location) ?? gapOf(failures.get(location.index)),
        );
    }
    if (foreign.length === 0) return listFrom(spec, found);
    const encoded = encodeState(state.current);
    const asked = [...Map.groupBy(foreign, ({ holders }) => String(holders)).values()].map(async (locations) => {
      const results = encoded && (await this.#ask(machine, locations, encoded));
      for (const [at, location] of locations.entries())
        found.set(
          location,
          encoded === undefined ? TOO_LARGE : results === undefined ? UNANSWERED : valuesIn(results[at]),
        );
    });
    return Promise.all(asked).then(() => listFrom(spec, found));
  }

  /** @param locations They have the same holders */
  async #ask(
    machine: string,
    locations: readonly PlannedLocation[],
    state: Uint8Array,
  ): Promise<readonly Result[] | undefined> {
    const runtime = this.#runtime;
    const question = { machine, indexVersions: locations, states: [state] };
    const deadline = runtime.now() + ASK_MS;
    for (const node of locations[0]?.holders ?? []) {
      const timeoutMs = Math.ceil(deadline - runtime.now());
      if (timeoutMs <= 0 || runtime.now() < (this.#sparedUntil.get(node) ?? 0)) continue;
      try {
        return (await this.#peers.call(node, VALUES, question, { timeoutMs }))[0];
      } catch {
        this.#sparedUntil.set(node, runtime.now() + SPARED_MS);
      }
    }
    return undefined;
  }
}

/** @throws {FlotillaError} NotReady if a gap may close by itself, so that a build tries again soon */
export function checkNoPassingGap({ gaps }: Indexed): void {
  for (const gap of gaps.values()) if ('isPassing' in gap) throw notReady(gap.reason);
}

/** If a state cannot be migrated, the function of its own version serves, provided that it has the same revision. */
function declaredBefore(
  { code, plan, state }: ListSpec,
  { index, indexVersion }: PlannedLocation,
): readonly string[] | undefined {
  const { version } = state.current;
  const isSame =
    version < plan.version && code.indexes(version)?.all.some(({ declared }) => declared === indexVersion) === true;
  return isSame ? code.indexValuesOf(version, state).values.get(index) : undefined;
}

function gapOf(error: unknown): Gap {
  return error === NOT_STORED_YET ? AWAITS_FIELD : { error };
}

function valuesIn(result: Result): readonly string[] | Gap {
  if (result === undefined) return { reason: 'an instance has a later version than the code of the index' };
  if (result === OPEN) return AWAITS_FIELD;
  if (result === FAILS)
    return { reason: 'its function fails for an instance, on a member with other code than the leader' };
  return result === '' ? [] : result.split('\n');
}

function listFrom(
  { plan, spareBytes = 0 }: ListSpec,
  found: ReadonlyMap<PlannedLocation, readonly string[] | Gap>,
): Indexed {
  const lines: string[] = [];
  let gaps: Map<PlannedLocation, Gap> | undefined;
  let bytes = -1;
  for (const location of plan.locations) {
    const values = found.get(location) as readonly string[] | Gap;
    const own = 'length' in values ? values.map((value) => `${location.name}/${value}`) : [];
    const total = own.reduce((sum, line) => sum + 1 + bytesOfText(line), bytes);
    if ('length' in values && total <= LIST_BYTES_MAX + spareBytes) {
      lines.push(...own);
      bytes = total;
    } else (gaps ??= new Map()).set(location, 'length' in values ? TOO_LONG : values);
  }
  const signatures =
    gaps === undefined ? plan.signatures : signaturesOf(plan.locations.filter((each) => !gaps.has(each)));
  return { list: utf8Encode(lines.join('\n')), signatures, gaps: gaps ?? NOT_INDEXED.gaps };
}
