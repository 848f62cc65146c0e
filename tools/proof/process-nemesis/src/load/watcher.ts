import type { FlotillaClient, KeyValuePair, WatchBatch } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { until } from '../processes/until.js';

/** The latest event of a key. */
interface Watched {
  /** 0 if the key does not exist. */
  version: number;
  revision: number;
  value: string | null;
}

/** Watches all keys with a prefix and compares each event with the earlier ones. */
export class Watcher {
  readonly #name: string;
  readonly #prefix: string;
  readonly #keys = new Map<string, Watched>();
  /** The revision of each group up to which all events have arrived. */
  readonly #revisions = new Map<number, number>();
  readonly #values = new Set<string>();
  readonly problems: string[] = [];
  events = 0;

  constructor(name: string, prefix: string) {
    this.#name = name;
    this.#prefix = prefix;
  }

  /** Watches until the signal aborts. `begun` is called when the watch is running. */
  async run(client: FlotillaClient, begun: () => void, signal: AbortSignal): Promise<void> {
    const watch = client.watch({ prefix: this.#prefix }, { signal });
    try {
      await watch.started;
      begun();
      for await (const batch of watch) this.#take(batch);
    } catch (error) {
      if (!signal.aborted) {
        if (!(error instanceof FlotillaError)) throw error;
        this.#problem(`the watch ended: ${error.message}`);
      }
    } finally {
      begun();
      watch.close();
    }
  }

  #take({ group, revision, events }: WatchBatch): void {
    const before = this.#revisions.get(group) ?? -1;
    for (const { type, kv } of events) {
      this.events++;
      if (kv.modRevision <= before)
        this.#problem(`${where(kv)} of group ${group} came late or twice, after revision ${before}`);
      if (kv.modRevision > revision)
        this.#problem(`${where(kv)} of group ${group} came in a batch up to revision ${revision}`);
      this.#event(type, kv);
    }
    if (revision < before) this.#problem(`the revision of group ${group} decreased from ${before} to ${revision}`);
    this.#revisions.set(group, Math.max(before, revision));
  }

  #event(type: 'put' | 'delete', kv: KeyValuePair): void {
    const key = kv.keyText();
    const known = this.#keys.get(key) ?? { version: 0, revision: 0, value: null };
    if (kv.modRevision <= known.revision)
      this.#problem(`${where(kv)} came after revision ${known.revision} of the same key`);
    if (type === 'delete') {
      if (known.version === 0) this.#problem(`${where(kv)} deletes a key that did not exist: events are missing`);
      this.#keys.set(key, { version: 0, revision: kv.modRevision, value: null });
      return;
    }
    const value = kv.text();
    // The version counts the writes since the key was created. A gap means that an event is missing.
    if (kv.version !== known.version + 1) {
      this.#problem(`${where(kv)} has version ${kv.version} after ${known.version}: events are missing or came twice`);
    }
    if (this.#values.has(`${key}=${value}`)) this.#problem(`${where(kv)}: ${value} was written twice`);
    this.#values.add(`${key}=${value}`);
    this.#keys.set(key, { version: kv.version, revision: kv.modRevision, value });
  }

  #problem(text: string): void {
    // Later problems usually follow from the first ones.
    if (this.problems.length < 20) this.problems.push(`watch ${this.#name}: ${text}`);
  }

  /** Waits until the watch has reported the final state of all keys, and returns what is missing after the deadline. */
  async reaches(final: ReadonlyMap<string, KeyValuePair | undefined>, deadlineMs: number): Promise<void> {
    const missing = (): string[] => {
      const found: string[] = [];
      for (const [key, pair] of final) {
        const { revision, version } = this.#keys.get(key) ?? { revision: 0, version: 0 };
        if (pair === undefined ? version !== 0 : revision !== pair.modRevision) {
          found.push(`${key} is at revision ${pair?.modRevision ?? 'none'}, but the watch has reported ${revision}`);
        }
      }
      return found;
    };
    await until(`reporting the final state to watch ${this.#name}`, () => missing().length === 0, deadlineMs).catch(
      () => {
        for (const text of missing().slice(0, 5)) this.#problem(text);
      },
    );
  }

  /** Compares the events with the results of the writes. */
  compare(acknowledged: ReadonlyMap<string, string>, refused: ReadonlyMap<string, string>): void {
    for (const [value, key] of acknowledged) {
      if (!this.#values.has(`${key}=${value}`))
        this.#problem(`no event for ${value}, whose write to ${key} was acknowledged`);
    }
    for (const [value, where] of refused) {
      const [key = ''] = where.split(',');
      if (this.#values.has(`${key}=${value}`)) {
        this.#problem(`there was an event for ${value}, whose write definitely failed (${where})`);
      }
    }
  }
}

function where(kv: KeyValuePair): string {
  return `${kv.keyText()} at revision ${kv.modRevision}`;
}
