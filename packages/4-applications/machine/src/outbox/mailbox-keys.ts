// The effects and messages of an instance lie in its mailbox, which outlasts its removal.
import { isFlotillaError } from '@flotilla/errors';
import type { KvStore } from '@flotilla/kv';
import { keyWithSuffix, MAILBOX, type StoredOutboxItem } from '@flotilla/machine-format/internal';
import { headIn } from '../instance/stored-instance.js';
import { isOrphan } from './attempt-fence.js';

/** @param key In a mailbox, as in the store */
export function ownerOfItem(key: string): { readonly head: string; readonly suffix: string } {
  const [mark, headEnd] = [key.indexOf('{') - 1, key.indexOf('}') + 1];
  return { head: key.slice(0, mark) + key.slice(mark + 1, headEnd), suffix: MAILBOX + key.slice(headEnd) };
}

export function isOfRemovedInstance(store: KvStore, key: string, item: StoredOutboxItem): boolean {
  const { head } = ownerOfItem(key);
  try {
    return isOrphan(item, headIn(store, head), (suffix) => store.latest(keyWithSuffix(head, suffix))?.value);
  } catch (error) {
    // An instance whose head is damaged still exists.
    if (isFlotillaError(error, 'InvalidArgument')) return false;
    throw error;
  }
}
