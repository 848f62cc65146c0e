import { invalidArgument } from '@flotilla/errors/internal';
import { decodeSavedWork, encodeKeys, type Put, type SavedWork } from '@flotilla/machine/internal';
import {
  type Head,
  intactHead,
  MAILBOX,
  partSuffix,
  SAVE_DELETES_UNTIL,
  TENANT_HEAD_FORMAT,
} from '@flotilla/machine-format/internal';
import {
  ENTRIES_SUFFIX,
  IMPORTED_SUFFIX,
  keyspacePrefix,
  mailboxOf,
  SHARDED_KEYSPACE,
  toOneByteString,
} from '@flotilla/protocol/internal';
import type { SavedPairs } from './saved-pairs.js';

/** An instance of a typed machine, as a backup has it. */
export interface SavedInstance {
  readonly head: Head;
  /** Its patches, if the head does not have them. */
  readonly parts: readonly Uint8Array[];
  /** Keys that are restored as they are: its list of index entries, and the state behind a `former` head. */
  readonly otherKeys: readonly Put[];
  readonly work: SavedWork;
  readonly backupAtMs: number;
  /** The cluster of which it is a backup. */
  readonly clusterId: string;
}

/** Undefined if the backup lacks it. @throws {FlotillaError} InvalidArgument if it is a tenant, or is not whole */
export async function savedInstance(backup: SavedPairs, headKey: string): Promise<SavedInstance | undefined> {
  const stored = keyspacePrefix(SHARDED_KEYSPACE) + toOneByteString(Buffer.from(headKey));
  const mailbox = mailboxOf(stored);
  const { pairs, backupAtMs, clusterId } = await backup.select({ prefixes: [stored, mailbox] });
  const value = pairs.get(stored)?.value;
  if (value === undefined) return undefined;
  if (value[0] === TENANT_HEAD_FORMAT)
    throw invalidArgument('machine', 'it is a database in this backup. Use flotilla tenant restore');
  const head = intactHead(value, 0);
  const keys = Array.from(pairs, ([key, pair]) => ({
    suffix: key.startsWith(mailbox) ? MAILBOX + key.slice(mailbox.length) : key.slice(stored.length),
    value: pair.value,
  }));
  const parts = Array.from({ length: head.parts }, (_, part) => {
    const found = pairs.get(stored + partSuffix(head.saveId, part));
    if (found !== undefined) return found.value;
    throw invalidArgument('backup', `${backup.name} lacks a part of the state, as during an import. Use another one`);
  });
  const isFormerState = (suffix: string): boolean =>
    head.former !== undefined && suffix !== '' && suffix !== IMPORTED_SUFFIX && suffix < SAVE_DELETES_UNTIL;
  const otherKeys = keys.filter(({ suffix }) => suffix === ENTRIES_SUFFIX || isFormerState(suffix));
  const work = decodeSavedWork(encodeKeys(keys.filter(({ suffix }) => suffix >= SAVE_DELETES_UNTIL)));
  return { head, parts, otherKeys, work, backupAtMs, clusterId };
}
