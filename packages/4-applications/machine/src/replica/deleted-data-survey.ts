import type { KvStore } from '@flotilla/kv';
import type { Version } from '@flotilla/kv/internal';
import {
  FAILED_PREFIX,
  type Head,
  intactOutboxItem,
  MAILBOX,
  NO_HEAD,
  OUTBOX_PREFIX,
  PART_PREFIX,
  partSuffix,
  RECEIPT_PREFIX,
  REPLY_PREFIX,
  savePrefix,
  type Steps,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import { machineOfStored } from '../instance/instance-address.js';
import { isOfRemovedInstance } from '../outbox/mailbox-keys.js';
import { headsOnly, isHeadKey, visitKeys } from './stored-keys.js';

/** The live keys of a store that may have deleted data. Instances are named by the keys of their heads. */
export interface DeletedDataSurvey {
  /** A state with patches still has all that its commands have deleted since its last save. */
  readonly patched: { readonly key: string; readonly size: number }[];
  /** The instances with parts that their head does not name, or with timers that their removal has left. */
  readonly withLeftovers: Set<string>;
  /** The instances with parts whose head cannot be read. */
  readonly damaged: Set<string>;
  /** The keys of receipts, which name their senders. */
  readonly receipts: string[];
  /** The keys of the waiting and the failed work of removed instances, which has their arguments. */
  readonly workOfRemoved: string[];
}

export function* surveyDeletedData(store: KvStore): Steps<DeletedDataSurvey> {
  const survey: DeletedDataSurvey = {
    patched: [],
    withLeftovers: new Set(),
    damaged: new Set(),
    receipts: [],
    workOfRemoved: [],
  };
  /** A head comes right before the other keys of its instance. A damaged one is undefined. */
  let last: { readonly key: string; head?: Head } = { key: '' };
  const visitHead = headsOnly((head, key) => {
    last.head = head;
    // The import of an older export leaves the patches that came after it.
    const hasLaterPatches = (): boolean => store.latest(key + partSuffix(head.saveId, head.parts)) !== undefined;
    if (head.parts > 0 && (head.id !== head.saveId || hasLaterPatches()))
      survey.patched.push({ key, size: savedBytesOf(store, key, head) });
  });
  yield* visitKeys(store, (key: string, version: Version) => {
    if (isHeadKey(key)) {
      last = { key };
      return visitHead(key, version);
    }
    const owner = key.slice(0, key.indexOf('}') + 1);
    const suffix = key.slice(owner.length);
    const head = owner === last.key ? last.head : NO_HEAD;
    if ((MAILBOX + suffix).startsWith(RECEIPT_PREFIX)) survey.receipts.push(key);
    else if (isWork(owner, suffix)) {
      const item = intactOutboxItem(version.value);
      if (item !== undefined && isOfRemovedInstance(store, key, item)) survey.workOfRemoved.push(key);
    } else if (head === undefined && suffix.startsWith(PART_PREFIX)) survey.damaged.add(owner);
    else if (head !== undefined && isLeftover(suffix, head) && machineOfStored(owner) !== undefined)
      survey.withLeftovers.add(owner);
  });
  return survey;
}

/** About the most that a new save takes. The size in the head counts some values short, but not by half. */
function savedBytesOf(store: KvStore, key: string, { saveId, parts, size }: Head): number {
  let stored = 0;
  for (let part = 0; part < parts; part++) stored += store.latest(key + partSuffix(saveId, part))?.valueLength ?? 0;
  return Math.max(size, Math.min(stored, 2 * size));
}

function isWork(owner: string, suffix: string): boolean {
  const isInMailbox = owner[owner.indexOf('{') - 1] === MAILBOX;
  return isInMailbox && [OUTBOX_PREFIX, FAILED_PREFIX].some((prefix) => (MAILBOX + suffix).startsWith(prefix));
}

function isLeftover(suffix: string, { id, saveId }: Head): boolean {
  if (suffix.startsWith(PART_PREFIX)) return !suffix.startsWith(savePrefix(saveId));
  return suffix.startsWith(REPLY_PREFIX) || (id === 0 && suffix >= TIMER_PREFIX && suffix.startsWith('/'));
}
