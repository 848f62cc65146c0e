// Timers, effects and messages may outlast the members of the release that has ordered them. So each notes the first
// deploy of that release. Code that may lack something of that release judges the work by the record of calls.
import type { FlotillaClient } from '@flotilla/client';
import { notReady, shown } from '@flotilla/errors/internal';
import { DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import type { DeployedMachine } from './deploy-member.js';
import type { DeployRecord } from './deploy-record.js';
import type { KnownCalls, RecordedCall } from './known-calls.js';
import { declaredBy } from './older-code.js';
import { outlineOf } from './program-release.js';
import { type FunctionOutline, type Release, wordOf } from './release.js';

/** Work waits only because of records that were read within this time (ms). They are read again after the shorter. */
const READ_AGE_MS = { most: 60_000, usual: 1_000 };
const READ_MS = 3_000;

/** A timer, an effect or a message. */
export interface OrderedWork extends RecordedCall {
  /** See `StoredOutboxItem.deploy`. */
  readonly deploy: number | undefined;
}

/** Where this member's release stands in the history of deploys. */
export interface OwnDeploy {
  /** Its first deploy, or that of the release to which it reverts. */
  readonly deploy: number;
  readonly record: DeployRecord;
}

/** Tells which waiting work of other releases this member's code must not run. */
export class WaitingWork {
  readonly #member: DeployedMachine;
  readonly #own: Release;
  readonly #known: KnownCalls;
  readonly #outlines = new WeakMap<object, FunctionOutline>();
  #client: FlotillaClient | undefined;
  /** The last read of the records: the highest deploy in them, and the highest that any work had by then. */
  #read = { at: -Infinity, lastDeploy: 0, lastMet: 0 };
  #lastMet = 0;
  #isReading = false;

  constructor(member: DeployedMachine, own: Release, known: KnownCalls) {
    this.#member = member;
    this.#own = own;
    this.#known = known;
  }

  start(client: FlotillaClient): void {
    this.#client = client;
  }

  /**
   * Why the work must wait for other code; undefined if it can run. The reason names no property, since it may be data.
   *
   * @param run The function that would run it
   * @throws {FlotillaError} NotReady until the records are read
   */
  obstacleTo(work: OrderedWork, run: object, own: OwnDeploy): string | undefined {
    const { deploy } = work;
    if (deploy === undefined || !this.#mayDiffer(deploy, own)) return undefined;
    const outline = this.#outlines.get(run) ?? outlineOf(work.name, run, work.isEffect === true ? 0 : 1);
    this.#outlines.set(run, outline);
    // A release that follows one which was taken back may have corrected it, and has had no such call yet.
    const readsProperty = deploy < own.deploy ? (name: string) => outline.words.includes(wordOf(name)) : undefined;
    const unknown = this.#known.unknownPartOf(work, own.deploy, { declared: declaredBy(outline), readsProperty });
    if (unknown === undefined) return undefined;
    this.#checkRead(deploy);
    // Work that was imported from another cluster has a number which means nothing here.
    if (deploy > this.#read.lastDeploy) return undefined;
    const part = unknown.property === undefined ? 'an argument' : 'a property';
    return `another release has ordered the ${work.isEffect === true ? 'effect' : 'command'} ${shown(work.name)} with ${part} that no call of the leading member's release has had`;
  }

  #mayDiffer(deploy: number, { deploy: ownDeploy, record }: OwnDeploy): boolean {
    if (deploy === ownDeploy || (deploy < ownDeploy && record.takenBack?.includes(deploy) !== true)) return false;
    const { name, digest } = this.#own;
    const hasSameFiles = record.digests?.some((each) => each[0] === digest && each[1] === deploy) === true;
    // Under another name, a later release with the same files may have a change that Flotilla cannot see.
    return !hasSameFiles || (name !== undefined && deploy > ownDeploy);
  }

  #checkRead(deploy: number): void {
    this.#lastMet = Math.max(this.#lastMet, deploy);
    const { at, lastMet } = this.#read;
    const ageMs = deploy > lastMet ? Infinity : this.#member.runtime.now() - at;
    // After a failure, the next turn of the work reads again.
    if (ageMs > READ_AGE_MS.usual) void Promise.allSettled([this.#readRecords()]);
    if (ageMs > READ_AGE_MS.most) throw notReady('this member reads the record of earlier calls');
  }

  async #readRecords(): Promise<void> {
    const [{ runtime, signal, recordKeys }, client, lastMet] = [this.#member, this.#client, this.#lastMet];
    if (this.#isReading || client === undefined) return;
    this.#isReading = true;
    try {
      const call = { keyspace: DIRECTORY_KEYSPACE, signal, timeoutMs: READ_MS };
      const [stored] = await Promise.all([client.get(recordKeys.deploys, call), this.#known.refresh()]);
      this.#read = { at: runtime.now(), lastDeploy: stored?.json<DeployRecord>().deploy ?? 0, lastMet };
    } finally {
      this.#isReading = false;
    }
  }
}
