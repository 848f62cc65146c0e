import type { Runtime, Timer } from '@flotilla/runtime';
import type { CopyMark } from '@flotilla/storage';
import type { Hello } from '@flotilla/wire';
import { KnownStarts, type StartRecord } from '../catalog/known-starts.js';
import { CopiedReplica } from '../group/copied-replica.js';
import type { Group } from '../group/group.js';
import type { HostedGroups } from './hosted-groups.js';

/** Options for a `CopiedFolder`. */
export interface CopiedFolderOptions {
  readonly runtime: Runtime;
  readonly mark: CopyMark | undefined;
  /** With this start. The caller saves it before the first hello. */
  readonly starts: StartRecord;
  readonly save: (starts: StartRecord) => Promise<void>;
  /** Tells the operator why replicas wait. */
  readonly waiting: (reason: string) => void;
}

/** Election timeouts without a replica that waits, after which the folder has caught up. More may open meanwhile. */
const SETTLED_ELECTIONS = 4;
/** Election timeouts after which the operator hears of replicas that still wait. */
const REPORT_ELECTIONS = 10;

/**
 * Notices that this node may run on an old copy of its folder, by the folder's mark or by the starts that its peers
 * remember. Each replica then follows the rules of `CopiedReplica`, until all have caught up.
 */
export class CopiedFolder implements Disposable {
  readonly starts: KnownStarts;
  readonly #options: CopiedFolderOptions;
  #isCopy: boolean;
  #groups: HostedGroups | undefined;
  #isOpen = false;
  #timer: Timer | undefined;
  /** Election timeouts since the last replica has caught up. */
  #settled = 0;
  /** Election timeouts for which there has been a problem. */
  #elapsed = 0;

  constructor(options: CopiedFolderOptions) {
    this.#options = options;
    this.starts = new KnownStarts(options.starts, options.save);
    this.#isCopy = options.mark?.isCopy === true;
    if (!this.#isCopy) options.mark?.set(false);
  }

  /** Watches the groups from now on. @param open Opens the replicas of the folder */
  async watch(groups: HostedGroups, open: () => Promise<void>): Promise<void> {
    this.#groups = groups;
    const opened = (id: number): void => this.#suspect(groups.set.get(id));
    groups.observe({ groupAdded: opened, groupReopened: opened });
    await open();
    this.#isOpen = true;
    this.#checkLater();
  }

  /** Takes a member's hello, before any of its messages. */
  check(nodeId: number, hello: Hello): void {
    if (this.#isCopy || !this.starts.isForgotten(nodeId, hello)) return;
    this.#isCopy = true;
    this.#options.mark?.set(true);
    for (const group of this.#groups?.set.all() ?? []) this.#suspect(group);
    this.#checkLater();
  }

  get isCopy(): boolean {
    return this.#isCopy;
  }

  /** Whether a replica will vote soon, without another member having to start. */
  get isCatchingUp(): boolean {
    return this.#waiting.some((copied) => copied.isCatchingUp);
  }

  /** Completes a sentence that names servers which must answer. */
  get ifGoneForGood(): string {
    const path = this.#options.mark?.path;
    const deletion = path === undefined ? '' : `delete ${path}, `;
    return `If that is gone for good, and this folder is the latest copy, stop this server, ${deletion}and start it again`;
  }

  /** Why replicas do not vote, and what the operator can do; undefined if none waits for a voter. */
  get problem(): string | undefined {
    const leaderless = this.#waiting.filter((copied) => !copied.hearsLeader);
    const silent = [...new Set(leaderless.flatMap(({ silentVoters }) => silentVoters))].sort((a, b) => a - b);
    if (silent.length === 0) return undefined;
    return (
      'this data folder was copied or put back, and may lack writes that it has acknowledged. So this server does not ' +
      `vote until the others have a leader, or all of them answer. Start member ${silent.join(', ')}. ` +
      this.ifGoneForGood
    );
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    if (this.#isCopy && this.#isOpen && this.#groups !== undefined && this.#waiting.length === 0) this.#accept();
    this.#groups = undefined;
  }

  get #waiting(): CopiedReplica[] {
    const groups = this.#isCopy ? [...(this.#groups?.set.all() ?? [])] : [];
    return groups.flatMap(({ copied }) => (copied?.isLeftOver === false ? copied : []));
  }

  #suspect(group: Group | undefined): void {
    if (!this.#isCopy || group === undefined || group.isLeader || this.#groups === undefined) return;
    group.copied = new CopiedReplica(group, this.#groups.set.defaults.timing);
    group.unquiesceAndWakeLeader();
    this.#settled = 0;
  }

  #checkLater(): void {
    if (!this.#isCopy || !this.#isOpen || this.#groups === undefined) return;
    const { timing, tickMs } = this.#groups.set.defaults;
    this.#timer = this.#options.runtime.setTimer(timing.electionTicks * tickMs, () => this.#check());
  }

  #check(): void {
    const { waiting } = this.#options;
    const { problem } = this;
    if (problem === undefined) this.#elapsed = 0;
    else if (++this.#elapsed === REPORT_ELECTIONS) waiting(problem);
    this.#settled = this.#waiting.length === 0 ? this.#settled + 1 : 0;
    if (this.#settled < SETTLED_ELECTIONS) return this.#checkLater();
    this.#accept();
  }

  #accept(): void {
    this.#isCopy = false;
    this.#options.mark?.set(false);
    this.starts.forgetEarlier();
  }
}
