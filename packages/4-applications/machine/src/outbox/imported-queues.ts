import { decodeOutboxItem, keyWithSuffix, OUTBOX_PREFIX } from '@flotilla/machine-format/internal';
import type { Put } from '../instance/change-entry.js';
import type { Pipeline } from '../leader/pipelines.js';

/** A revision, and a count if the position was given here. The `~` sorts after those that replicas give. */
const POSITION = /^([\da-z]{11})-(?:~([\da-z]+))?/;

/**
 * Replicas queue a new message by the revision of their group. An imported one has that of another cluster, which may
 * be higher. So that no new message overtakes it, this gives them their positions while such a queue lasts.
 */
export function queueBehindImported(pipeline: Pipeline, puts: Put[]): void {
  if (puts.length === 0) return;
  const ends = new Map<string, string>();
  for (const [at, { suffix: queue, value }] of puts.entries()) {
    if (!queue.startsWith(OUTBOX_PREFIX) || !queue.endsWith('/')) continue;
    let end = ends.get(queue) ?? lastPosition(pipeline, queue);
    const [, revision, count = '0'] = POSITION.exec(end) ?? [];
    if (revision !== undefined && Number.parseInt(revision, 36) >= pipeline.store.revision) {
      // With the id, no suffix is ever used for two messages.
      end = `${revision}-~${(Number.parseInt(count, 36) + 1).toString(36).padStart(11, '0')}`;
      puts[at] = { suffix: `${queue}${end}-${decodeOutboxItem(value).id}`, value };
    }
    ends.set(queue, end);
  }
}

/** Empty if the queue is. */
function lastPosition({ store, address, keyChanges }: Pipeline, queue: string): string {
  const prefix = keyWithSuffix(address.stored, queue);
  const [[key] = ['']] = store.descending(`${prefix}\u00ff`, 'live');
  let last = key.startsWith(prefix) ? queue + key.slice(prefix.length) : queue;
  for (const changed of keyChanges)
    for (const suffix of changed.keys()) if (suffix > last && suffix.startsWith(queue)) last = suffix;
  return last.slice(queue.length);
}
