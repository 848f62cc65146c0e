import type { KeyValuePair, WatchBatch, WatchedEvent } from '@flotilla/client';
import { violated } from '../invariants/invariant.js';
import { type ClientHistory, valueOf } from './client-history.js';
import type { WatchCheck } from './watcher.js';

const ABSENT = { version: 0, revision: 0 };

/**
 * Checks a watch without access to the servers' logs, by comparing each event with the earlier ones. The watch must
 * start before the first write, and no value may be written twice.
 */
export class EventOrderCheck implements WatchCheck {
  /** The keys as they were read after the last write. The watch must catch up with them. */
  final: ReadonlyMap<string, KeyValuePair | undefined> = new Map();
  /** The latest event of each key. Version 0 means deleted. */
  readonly #keys = new Map<string, typeof ABSENT>();
  /** The revision of each group up to which all events have arrived. */
  readonly #revisions = new Map<number, number>();
  /** Each put as `key=value`. */
  readonly #puts = new Set<string>();

  check({ group, revision, events }: WatchBatch): void {
    const before = this.#revisions.get(group) ?? -1;
    for (const event of events) {
      const { kv } = event;
      const what = `${kv.keyText()} at revision ${kv.modRevision} of group ${group}`;
      if (kv.modRevision <= before) violated('watch', `${what} came late or twice, after revision ${before}`);
      if (kv.modRevision > revision) violated('watch', `${what} came in a batch up to revision ${revision}`);
      this.#checkEvent(what, event);
    }
    if (revision < before) violated('watch', `the revision of group ${group} decreased from ${before} to ${revision}`);
    this.#revisions.set(group, revision);
  }

  #checkEvent(what: string, { type, kv }: WatchedEvent): void {
    const key = kv.keyText();
    const { version, revision } = this.#keys.get(key) ?? ABSENT;
    if (kv.modRevision <= revision) violated('watch', `${what} came after revision ${revision} of the same key`);
    this.#keys.set(key, { version: type === 'put' ? kv.version : 0, revision: kv.modRevision });
    if (type === 'delete') {
      if (version === 0) violated('watch', `${what} deletes a key that did not exist: events are missing`);
      return;
    }
    // The version counts the writes since the key was created. A gap means that an event is missing.
    if (kv.version !== version + 1) {
      violated('watch', `${what} has version ${kv.version} after ${version}: events are missing or came twice`);
    }
    const value = valueOf(kv);
    if (this.#puts.has(`${key}=${value}`)) violated('watch', `${what}: ${value} was written twice`);
    this.#puts.add(`${key}=${value}`);
  }

  missing(): string | undefined {
    for (const [key, pair] of this.final) {
      const { version, revision } = this.#keys.get(key) ?? ABSENT;
      if (pair === undefined ? version === 0 : revision === pair.modRevision) continue;
      return `${key} is at revision ${pair?.modRevision ?? 'none'}, but the watch has reported ${revision}`;
    }
    return undefined;
  }

  /** Each acknowledged write must have an event, and a definite failure must have none. @throws {InvariantViolation} */
  checkWrites({ operations }: ClientHistory): void {
    for (const { process, input, outcome } of operations) {
      if (input.type !== 'put' && input.type !== 'cas') continue;
      const value = input.type === 'put' ? input.value : input.to;
      const what = `the write of ${value} to ${input.key} by ${process}`;
      const hasEvent = this.#puts.has(`${input.key}=${value}`);
      if (outcome.kind === 'ok' && outcome.output !== false && !hasEvent) {
        violated('watch', `${what} was acknowledged, but has no event`);
      }
      if (outcome.kind === 'definite' && hasEvent) {
        violated('watch', `${what} definitely failed (${outcome.error.message}), but has an event`);
      }
    }
  }
}
