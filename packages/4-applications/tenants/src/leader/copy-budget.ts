// While another member copies a group, its log takes only a budget of bytes. The size of a command's change is known
// only after the command has run. So a run that does not fit is dropped, and its repeats are refused before they run.
import { crc32c } from '@flotilla/bytes';
import type { WriteBudget } from '@flotilla/cluster/internal';
import type { Call } from '@flotilla/protocol/internal';
import { BoundedCache } from '@flotilla/runtime/internal';

const REFUSED_CALLS_MAX = 4_096;
/** What an entry has beside its change, its results and its actions. */
const ENTRY_BYTES = 100;

/** The bytes of each call that was refused after its run. They are forgotten when the copy has ended. */
const refusedBytes = new WeakMap<WriteBudget, BoundedCache<string, number>>();

/**
 * Returns how many of the first calls are worth running.
 * @throws {FlotillaError} Overloaded if the first call is known not to fit
 */
export function callsWithinBudget(budget: WriteBudget, key: string, calls: readonly Call[]): number {
  for (const [at, call] of calls.entries()) {
    const bytes = refusedBytes.get(budget)?.get(idOf(key, call)) ?? ENTRY_BYTES + call.args.length;
    const refusal = budget.refusal(writerOf(key, call), bytes);
    if (refusal === undefined) continue;
    if (at === 0) throw refusal;
    return at;
  }
  return calls.length;
}

/**
 * Spends the bytes of the calls that have run. Returns false if they do not fit together, so the first must run alone.
 * @throws {FlotillaError} Overloaded if a single call does not fit
 */
export function spendOnCalls(budget: WriteBudget, key: string, calls: readonly Call[], changedBytes: number): boolean {
  const [first] = calls;
  if (first === undefined) return true;
  const bytes = ENTRY_BYTES + changedBytes;
  const refusal = budget.admit(writerOf(key, first), bytes);
  if (refusal === undefined || calls.length > 1) return refusal === undefined;
  const refused = refusedBytes.get(budget) ?? new BoundedCache<string, number>(REFUSED_CALLS_MAX);
  refusedBytes.set(budget, refused);
  refused.set(idOf(key, first), bytes);
  throw refusal;
}

function writerOf(key: string, { name }: Call): string {
  return `${name} ${key}`;
}

function idOf(key: string, call: Call): string {
  return `${crc32c(call.args)} ${writerOf(key, call)}`;
}
