import { type HardState, MessageType, NO_NODE, TraceKind } from '@flotilla/raft-core';
import type { LogBatch, RecoveredGroup } from '@flotilla/storage';
import { DiskImage } from '../observation/disk-image.js';
import type { ObservedReplica } from '../observation/observed-state.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { candidateOf, hardStateText } from './raft-values.js';

/**
 * Everything that a message promises is durable before it is sent (Raft paper, figure 2, persistent state):
 *
 * - A granted vote: the term and the vote.
 * - An acknowledgement: the entries, or a snapshot that covers them. This is waived once a later term is durable. Until
 *   then the disk's contents count, even if a later term has replaced them in memory.
 * - A vote request: the candidate's term and its own vote. Otherwise it could be elected, crash, forget its campaign,
 *   and lead the same term again with other entries.
 */
export const promiseAfterDurable: InvariantFactory = defineInvariant('promise-after-durable', ({ onReplica, fail }) => {
  onReplica('message-leaves', (replica, { message }) => {
    const candidate = candidateOf(message);
    if (candidate === NO_NODE) return;
    const { term } = message;
    const { hardState } = imageOf(replica);
    if (hardState.term > term || (hardState.term === term && hardState.vote === candidate)) return;
    const text = `${replica.toString()} gives its vote in term ${term} to ${candidate}`;
    fail(`${text}, and its disk holds ${hardStateText(hardState)}`);
  });
  onReplica('message-leaves', (replica, { message: { type, reject, term, index } }) => {
    if (type !== MessageType.AppResp || reject) return;
    const image = imageOf(replica);
    const { hardState, snapshotMark, log } = image;
    if (hardState.term > term || index <= (snapshotMark?.index ?? 0)) return;
    const own = replica.log.termAt(index);
    if (index <= log.lastIndex && (own < 0 || image.holds(index, own))) return;
    // A later term has replaced the acknowledged entry in memory, but perhaps not yet on disk.
    const written = log.termAt(index);
    if (own > term && written >= 0 && written <= term) return;
    const text = `${replica.toString()} acknowledges entries up to ${index} in term ${term}`;
    fail(`${text}, and on its disk the log ends at ${log.lastIndex} (term ${log.termAt(log.lastIndex)})`);
  });
});

/** The durable state of a replica. */
function imageOf({ computer, group }: ObservedReplica): DiskImage {
  return computer.disk.get(group.id) ?? new DiskImage(group.id);
}

/** The promises that a node's messages made for one group. */
interface Promised {
  /** The latest term in which it voted, and the candidate. */
  term: number;
  candidate: number;
  /** The latest term in which it acknowledged entries. */
  acknowledgedIn: number;
}

/**
 * After a restart, term and vote are consistent with all messages the node has sent. That includes the messages of
 * dropped replicas. Only a computer with an empty disk, or with an old copy, starts without promises.
 */
export const restartKeepsPromises: InvariantFactory = defineInvariant('restart-keeps-promises', (hooks) => {
  const { on, onReplica, fail } = hooks;
  /** By computer and group. */
  const promises = new Map<string, Promised[]>();
  const promisedBy = ({ computer, group }: ObservedReplica): Promised => {
    const groups = promises.get(computer.name) ?? [];
    promises.set(computer.name, groups);
    return (groups[group.id] ??= { term: 0, candidate: NO_NODE, acknowledgedIn: 0 });
  };
  onReplica('message-leaves', (replica, { message }) => {
    const { type, reject, term, index } = message;
    const candidate = candidateOf(message);
    if (candidate !== NO_NODE) Object.assign(promisedBy(replica), { term, candidate });
    if (type === MessageType.AppResp && !reject && index > 0) promisedBy(replica).acknowledgedIn = term;
  });
  on('node-ended', ({ node, how }) => {
    if (how === 'wiped' || how === 'put-back') promises.delete(node);
  });
  on('recovered', ({ node, life, groups }) => {
    for (const { group, hardState } of groups) {
      const promised = promises.get(node)?.[group];
      if (promised === undefined) continue;
      const { term, candidate, acknowledgedIn } = promised;
      const found = `life ${life} of ${node} finds ${hardStateText(hardState)} of group ${group}`;
      const lastTerm = Math.max(term, acknowledgedIn);
      if (hardState.term < lastTerm) fail(`${found}, and the node took part in term ${lastTerm}`);
      if (hardState.term === term && hardState.vote !== candidate) {
        fail(`${found}, and the node voted for ${candidate} in that term`);
      }
    }
  });
});

/**
 * Recovery finds exactly the durable data plus a prefix of the in-flight batches. Replicas resume with that term, vote
 * and log. A wiped disk is empty, and a damaged one is refused or repaired first.
 */
export const restartFromDisk: InvariantFactory = defineInvariant('restart-from-disk', (hooks) => {
  const { on, onTrace, onReplica, fail } = hooks;
  on('recovered', ({ groups }, { computer }) => {
    if (computer === undefined) return;
    const { diskBefore, inFlightBefore, life, name } = computer;
    const difference = firstDifference(diskBefore, groups);
    if (difference === undefined) return;
    const images = new Map([...diskBefore].map(([group, image]) => [group, image.copy()]));
    for (const batch of inFlightBefore) {
      write(images, batch);
      if (firstDifference(images, groups) === undefined) return;
    }
    const { length } = inFlightBefore;
    const more = length === 0 ? '' : `, and no prefix of the ${length} batches after that explains it`;
    fail(`life ${life} of ${name} finds another disk than was durable: ${difference}${more}`);
  });

  /** Replicas whose initial state differs from their disk. This is allowed only if they never send a message. */
  const mismatched = new WeakMap<ObservedReplica, string>();
  onTrace([TraceKind.NodeStarted], (replica, { term, vote, lastIndex }) => {
    const { hardState, log } = imageOf(replica);
    if (term === hardState.term && vote === hardState.vote && lastIndex === log.lastIndex) return;
    const own = `term ${term}, vote ${vote} and a log that ends at ${lastIndex}`;
    const disk = `${hardStateText(hardState)}, and a log that ends at ${log.lastIndex}`;
    mismatched.set(replica, `${replica.toString()} began with ${own}; its disk holds ${disk}`);
  });
  onReplica('message-leaves', (replica) => {
    const why = mismatched.get(replica);
    if (why !== undefined) fail(why);
  });
});

function write(images: Map<number, DiskImage>, batch: LogBatch): void {
  for (const each of batch) {
    if (each.removed === true) images.delete(each.group);
    const { removed: _removed, group, ...rest } = each;
    if (Object.keys(rest).length === 0) continue;
    let image = images.get(group);
    if (image === undefined) images.set(group, (image = new DiskImage(group)));
    image.apply(each);
  }
}

/** Describes the first difference between the images and the recovered groups, if there is one. */
function firstDifference(images: ReadonlyMap<number, DiskImage>, found: readonly RecoveredGroup[]): string | undefined {
  const missing = new Set<number>();
  for (const { group, isWritten } of images.values()) if (isWritten) missing.add(group);
  for (const each of found) {
    missing.delete(each.group);
    const image = images.get(each.group);
    const difference = image === undefined ? 'nothing was durable' : differenceOf(image, each);
    if (difference !== undefined) return `group ${each.group}: ${difference}`;
  }
  const [first] = missing;
  return first === undefined ? undefined : `group ${first} is not there`;
}

function differenceOf(image: DiskImage, { hardState, snapshotMark, entries }: RecoveredGroup): string | undefined {
  if (!sameHardState(image.hardState, hardState)) {
    return `${hardStateText(image.hardState)} was durable, ${hardStateText(hardState)} is there`;
  }
  const mark = image.snapshotMark?.index ?? 0;
  if (mark !== (snapshotMark?.index ?? 0)) {
    return `the mark of a snapshot at ${mark} was durable, one at ${snapshotMark?.index ?? 0} is there`;
  }
  const last = entries[entries.length - 1]?.index ?? mark;
  const lastBefore = Math.max(image.log.lastIndex, mark);
  if (last !== lastBefore) return `a log up to ${lastBefore} was durable, one up to ${last} is there`;
  const other = entries.find(({ index, term }) => {
    const known = image.log.termAt(index);
    return known >= 0 && known !== term;
  });
  if (other === undefined) return undefined;
  return `entry ${other.index} of term ${image.log.termAt(other.index)} was durable, one of term ${other.term} is there`;
}

function sameHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}
