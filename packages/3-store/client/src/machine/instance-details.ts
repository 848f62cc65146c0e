// The state or the result of a query that a listing brings with each key.
import { badArgument, isError, isFlotillaError } from '@flotilla/errors/internal';
import { callOf, settle } from '@flotilla/machine-format/internal';
import { type Call, STATE_CALL } from '@flotilla/protocol/internal';
import type { CallerParts } from './caller-parts.js';
import { fetchPairs, type StateReader } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';
import type { Found, Proof } from './key-source.js';
import { askMember } from './send-calls.js';

export interface DetailChoice {
  readonly state?: unknown;
  readonly query?: unknown;
  readonly args?: unknown;
}

export interface DetailParts {
  readonly parts: CallerParts;
  readonly caller: { readonly version: number; readerOf(headKey: string): StateReader };
}

/** The call for the details that some options name, if any. @throws {FlotillaError} InvalidArgument */
export function detailsCall(choice: DetailChoice): Call | undefined {
  if (choice.state !== true) return queryCall(choice);
  if (choice.query !== undefined) throw badArgument('query', 'be left out beside state', choice.query);
  return STATE_CALL;
}

/** The query that some options name, if any. @throws {FlotillaError} InvalidArgument */
export function queryCall({ query, args }: DetailChoice): Call | undefined {
  if (query === undefined && args === undefined) return undefined;
  if (typeof query !== 'string' || query === STATE_CALL.name)
    throw badArgument('query', 'be the name of a query', query);
  if (args !== undefined && !Array.isArray(args)) throw badArgument('args', 'be an array', args);
  return callOf(query, args ?? []);
}

/** An item of a listing, and the bytes in which its details came. */
export interface DetailedItem {
  readonly item: unknown;
  readonly bytes: number;
}

/** Resolves to undefined if the listing no longer finds the instance. */
export async function withDetails(
  { parts, caller }: DetailParts,
  found: Found,
  proof: Proof,
  call: Call,
  options: InstanceOptions,
): Promise<DetailedItem | undefined> {
  const { headKey, key } = found;
  const batch = { version: caller.version, question: 'found', ...proof, calls: [call] } as const;
  const outcome = await askMember(parts, headKey, batch, options);
  if (outcome === undefined) return undefined;
  const item = itemOf(found, call, outcome);
  if (item !== undefined) return { item, bytes: outcome.length };
  for (const reader = caller.readerOf(headKey); ;) {
    const pairs = await fetchPairs(parts.client, reader.range, options);
    const state = await reader.stateOf(pairs, options);
    const bytes = [...pairs.values()].reduce((sum, { value }) => sum + value.length, 0);
    if (state !== undefined) return { item: { key, state }, bytes };
  }
}

/** Undefined for a state that no answer holds, which must be read from the store. Throws what a query threw. */
export function itemOf({ key }: Found, call: Call, outcome: Uint8Array): object | undefined {
  try {
    return call === STATE_CALL ? { key, state: settle(outcome) } : { key, result: settle(outcome) };
  } catch (error) {
    if (call === STATE_CALL && isFlotillaError(error, 'LimitExceeded')) return undefined;
    if (isError(error) && !('instance' in error)) Object.assign(error, { instance: key });
    throw error;
  }
}
