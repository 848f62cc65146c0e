// The effects and messages of instances and tenants that wait in a backup.
import { sum } from '@flotilla/bytes/internal';
import type { BackupParts } from '@flotilla/kv/internal/backup';
import { COPY_MARKS, RESERVED_PREFIX, type StoredPair, toOneByteString } from '@flotilla/protocol/internal';
import { AWAITED_PREFIX, decodeOutboxItem, MAILBOX, OUTBOX_PREFIX } from '@flotilla/machine-format/internal';
import { EFFECT_PREFIX } from '@flotilla/machine/internal';

/** Machines are stored in keyspace 0, whose prefix is one zero byte. */
const MACHINE_KEYS = `\0${RESERVED_PREFIX.machine}`;

/** The waiting work of one group. */
class GroupWork {
  effects = 0;
  messages = 0;
  hasInstances = false;
  hasCopies = false;
  readonly effectIds = new Set<string | undefined>();

  add({ key, value }: StoredPair): void {
    this.hasInstances ||= isMachineKey(key);
    this.hasCopies ||= isMachineKey(key) && toOneByteString(key).includes(COPY_MARKS);
    const suffix = suffixOf(key);
    if (suffix.startsWith(EFFECT_PREFIX)) {
      this.effects++;
      this.effectIds.add(idOf(value));
    } else if (suffix.startsWith(OUTBOX_PREFIX)) this.messages++;
  }

  belongsToEffect({ key }: StoredPair): boolean {
    const suffix = suffixOf(key);
    if (suffix.startsWith(EFFECT_PREFIX)) return true;
    return suffix.startsWith(AWAITED_PREFIX) && this.effectIds.has(suffix.slice(AWAITED_PREFIX.length));
  }
}

/** Counts the waiting work in a first pass over a backup, and can leave the effects out of a second one. */
export class WaitingWork {
  readonly #groups = new Map<number, GroupWork>();

  get counts(): WaitingCounts {
    const groups = [...this.#groups.values()];
    return {
      waitingEffects: sum(groups, ({ effects }) => effects),
      waitingMessages: sum(groups, ({ messages }) => messages),
    };
  }

  /** Whether the backup has any instance or tenant, or work that one has left. */
  get hasInstances(): boolean {
    return [...this.#groups.values()].some(({ hasInstances }) => hasInstances);
  }

  /** Whether effects were paused when the backup was made. */
  get hasCopies(): boolean {
    return [...this.#groups.values()].some(({ hasCopies }) => hasCopies);
  }

  /** Passes the parts on. */
  async *counted(parts: BackupParts): BackupParts {
    let work = new GroupWork();
    for (;;) {
      const { done, value: part } = await parts.next();
      if (done === true) return part;
      if (part.kind === 'head') this.#groups.clear();
      else if (part.kind === 'group') this.#groups.set(part.group, (work = new GroupWork()));
      else if (part.kind === 'pairs') for (const pair of part.pairs) work.add(pair);
      yield part;
    }
  }

  /** The parts without the effects that were counted, and without the keys with which their instances await them. */
  async *withoutEffects(parts: BackupParts): BackupParts {
    let work: GroupWork | undefined;
    const isKept = (pair: StoredPair): boolean => work?.belongsToEffect(pair) !== true;
    for (;;) {
      const { done, value: part } = await parts.next();
      if (done === true) return part;
      if (part.kind === 'group') work = this.#groups.get(part.group);
      yield part.kind === 'pairs' ? { ...part, pairs: part.pairs.filter(isKept) } : part;
    }
  }
}

export interface WaitingCounts {
  /** They include the effects that were running. */
  readonly waitingEffects: number;
  readonly waitingMessages: number;
}

function isMachineKey(key: Uint8Array): boolean {
  return toOneByteString(key, 0, Math.min(key.length, MACHINE_KEYS.length)) === MACHINE_KEYS;
}

/** The inverse of `keyWithSuffix`; empty for a key that no machine has. Braces in an instance's key are escaped. */
function suffixOf(key: Uint8Array): string {
  if (!isMachineKey(key)) return '';
  const text = toOneByteString(key);
  const isInMailbox = text[text.indexOf('{') - 1] === MAILBOX;
  return (isInMailbox ? MAILBOX : '') + text.slice(text.indexOf('}') + 1);
}

function idOf(item: Uint8Array): string | undefined {
  try {
    return decodeOutboxItem(item).id;
  } catch {
    // A client has overwritten the key. That must not keep the backup from being restored.
    return undefined;
  }
}
