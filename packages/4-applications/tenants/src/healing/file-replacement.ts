import { toHex } from '@flotilla/bytes/internal';
import { type Peers, RequestId, type RequestKind } from '@flotilla/cluster/internal';
import { invariant, notReady } from '@flotilla/errors/internal';
import { turn } from '@flotilla/runtime';
import { ReceivedFile } from '../files/received-file.js';
import { pathsOf, type TenantPaths } from '../files/tenant-paths.js';
import { writePages } from '../files/write-pages.js';
import { COPY_QUESTION, COPY_STEP, type CopyQuestion, type CopyStep } from '../format/file-pieces.js';
import { SMALL_PAGES_MAX } from '../format/page-sums.js';
import type { TenantRecord } from '../format/tenant-record.js';
import { GIVE_UP_MS, stepsOfCopy } from '../admin/copy-steps.js';
import { checkOpen } from '../replica/tenant-replica.js';
import type { AppliedWrite, TenantReplica } from '../replica/tenant-replica.js';
import type { TenantMember } from '../tenant-member.js';
import { privateCopyOf } from './private-copy.js';

/** Each answer has all that was committed before its question. */
export const COPY_TENANT: RequestKind<CopyQuestion, CopyStep> = {
  id: RequestId.TenantCopy,
  name: 'copy the file of a tenant',
  question: COPY_QUESTION,
  answer: COPY_STEP,
};

/** The changes that are kept while the copy is being made take at most this. */
const KEPT_BYTES_MAX = 64 * 1_048_576;
const STEP_TIMEOUT_MS = 30_000;

/** The writes since the copy began. Undefined stands for a removal, or for one that there was no space for. */
type Writes = (AppliedWrite | undefined)[];

/**
 * Replaces the file of one tenant with the copy of another member, while its group goes on. The copy is checked on both
 * sides, and gets the changes that this replica has applied since.
 *
 * The replica doubts the file until then. So after a crash, any checkpoint from meanwhile makes it check it again.
 *
 * @throws {FlotillaError} StorageCorrupt if that member's copy is damaged too; any error of the request
 */
export async function replaceFile(
  { node, runtime, disk, signal }: TenantMember,
  replica: TenantReplica,
  key: string,
  source: { readonly peers: Peers; readonly node: number },
): Promise<void> {
  const { group } = replica;
  const paths = pathsOf(`${replica.folder}/mending`, key);
  let [writes, keptBytes]: [Writes, number] = [[], 0];
  const watch = replica.watch(key, (write) => {
    keptBytes += write?.changes.length ?? 0;
    const isKept = write !== undefined && keptBytes <= KEPT_BYTES_MAX;
    writes.push(isKept ? { ...write, changes: new Uint8Array(write.changes) } : undefined);
  });
  const ask = (question: CopyQuestion): Promise<CopyStep> => {
    if (question.step === undefined)
      return source.peers.call(source.node, COPY_TENANT, question, { group, timeoutMs: GIVE_UP_MS });
    checkOpen(replica);
    if (question.step === 0) [writes, keptBytes] = [[], 0];
    return source.peers.call(source.node, COPY_TENANT, question, { group, timeoutMs: STEP_TIMEOUT_MS });
  };
  try {
    const copied = await receive(new ReceivedFile(disk, paths), stepsOfCopy(runtime, key, ask));
    await disk.sync([paths.file, paths.checksums]);
    await node.readIndex(group, { signal });
    checkOpen(replica);
    // Otherwise the tenant was removed or replaced meanwhile.
    if (replica.files.isDoubted(key)) putInPlace(replica, key, { paths, copied, writes });
  } finally {
    watch[Symbol.dispose]();
    disk.remove(paths.file);
    disk.remove(paths.checksums);
  }
}

/**
 * Replaces the file of one tenant with a checked copy of itself, on which no thread has a lock.
 *
 * @throws {FlotillaError} NotReady if the tenant has changed meanwhile; the errors of `privateCopyOf`
 */
export async function renewFile({ runtime, disk }: TenantMember, replica: TenantReplica, key: string): Promise<void> {
  using copy = await privateCopyOf(replica, key, `renewed-${toHex(runtime.randomBytes(4))}`, () => turn(runtime));
  const { paths, record } = copy;
  await disk.sync([paths.file, paths.checksums]);
  checkOpen(replica);
  putInPlace(replica, key, { paths, copied: record, writes: [] });
}

/** Resolves to the record of the copy; to undefined if the tenant is missing. */
async function receive(target: ReceivedFile, steps: AsyncIterable<CopyStep>): Promise<TenantRecord | undefined> {
  using file = target;
  for await (const step of steps) {
    if (step.kind !== 'pieces') continue;
    for (const piece of step.pieces) file.add(piece);
    if (step.record === undefined) continue;
    if (file.end(step.record.pages) === step.record.sum) return step.record;
    throw notReady('the copy was damaged on its way');
  }
  return undefined;
}

function putInPlace(
  replica: TenantReplica,
  key: string,
  { paths, copied, writes }: { paths: TenantPaths; copied: TenantRecord | undefined; writes: Writes },
): void {
  const { files, directory, large } = replica;
  invariant(replica.isOpen && replica.isCaughtUp, 'a file is replaced only where no replay is still to change it');
  const present = directory.get(key);
  if (copied === undefined || present === undefined || large.isUnfinished(key)) throw changedTooMuch();
  const first =
    copied.version === present.version ? writes.length : writes.findIndex((each) => each?.base === copied.version);
  if (first < 0) throw changedTooMuch();
  for (const write of writes.slice(first)) {
    if (write?.base === undefined) throw changedTooMuch();
    writePages(files.disk, paths, write, (_page, isRight) => {
      if (!isRight) throw changedTooMuch();
    });
  }
  const own = files.pathsOf(key);
  files.disk.rename(paths.file, own.file);
  if (present.pages > SMALL_PAGES_MAX) files.disk.rename(paths.checksums, own.checksums);
  files.rewritten(key);
  files.trust(key);
  replica.release(key);
}

function changedTooMuch(): Error {
  return notReady('the tenant has had a large change while it was copied');
}
