import { notReady } from '@flotilla/errors/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { FeatureLevel } from '@flotilla/wire/internal';
import { type Trial, tryCommands } from '../commands/try-commands.js';
import { encodeEntry, type Entry, NO_VERSION } from '../replica/entry.js';
import type { Replica } from '../replica/replica.js';
import type { MemberRuntimes } from '../runtimes/member-runtimes.js';

/** How often a founder shows its origin, and how long it waits for a founder whose release it has not seen, in ms. */
const SHOW_EVERY_MS = 500;
const ABSENT_WAIT_MS = 3_000;

/** The origins that founders have shown in the log. */
export class FounderOrigins {
  readonly #byMember = new Map<number, string>();

  /** Returns whether the entry only shows an origin. */
  saw({ base, member, origin }: Entry): boolean {
    if (base === NO_VERSION) this.#byMember.set(member, origin);
    return base === NO_VERSION;
  }

  of(member: number): string | undefined {
    return this.#byMember.get(member);
  }
}

/**
 * Finds the first change of a group, the one that ends the format of release 0.6, and the one that notes a member's
 * SQLite.
 *
 * The first change fixes the origin, and stops each founder that has another. So a member makes it only when a majority
 * has shown the same origin as its own.
 */
export class Founding {
  readonly #node: GroupNode;
  readonly #origins: FounderOrigins;
  readonly #runtimes: MemberRuntimes;
  #shownAtMs = -Infinity;
  #agreedAtMs: number | undefined;

  constructor(node: GroupNode, origins: FounderOrigins, runtimes: MemberRuntimes) {
    this.#node = node;
    this.#runtimes = runtimes;
    this.#origins = origins;
  }

  /** Whether this member has a change of its own to make before its next command or migration. */
  isChangeDue(replica: Replica): boolean {
    return this.#isUpgradeDue(replica) || this.#runtimes.mustRegister(replica);
  }

  /** That change, unless another member has made it meanwhile. */
  tryChange(replica: Replica): Trial<undefined> {
    if (this.#isUpgradeDue(replica)) return { change: { kind: 'upgrade' }, result: undefined };
    if (this.#runtimes.mustRegister(replica)) return this.#runtimes.tryRegistration(replica);
    return { change: tryCommands(replica.database, []).change, result: undefined };
  }

  /** It is due when all members are seen to understand the new format. */
  #isUpgradeDue(replica: Replica): boolean {
    return !replica.isUpgraded && this.#node.members().every(({ id }) => this.#isNew(id) === true);
  }

  /** Shows the origin of this member to the others, unless it has just done so. */
  async showOrigin(origin: string): Promise<void> {
    if (systemRuntime.now() - this.#shownAtMs < SHOW_EVERY_MS) return;
    const head = { origin, base: NO_VERSION, deviation: 0, member: this.#node.id, patienceMs: 0 };
    if (!this.#hasOldMember) await this.#node.call(encodeEntry({ ...head, change: { kind: 'legacy', commands: [] } }));
    this.#shownAtMs = systemRuntime.now();
  }

  /** @throws {FlotillaError} NotReady while it is too early */
  firstChangeOf(replica: Replica): Trial<undefined> {
    // Members of release 0.6 show no origin. A command without writes changes only the version.
    if (this.#hasOldMember) return { change: { kind: 'legacy', commands: [[]] }, result: undefined };
    const voters = this.#node.members().filter(({ voter }) => voter);
    if (2 * voters.filter(({ id }) => this.#origins.of(id) === replica.origin).length <= voters.length)
      throw notReady('waiting for a majority of founders with the same startFrom');
    this.#agreedAtMs ??= systemRuntime.now();
    if (!this.#isUpgradeDue(replica) && systemRuntime.now() - this.#agreedAtMs < ABSENT_WAIT_MS)
      throw notReady('waiting a moment for the other founders');
    return { change: { kind: 'upgrade' }, result: undefined };
  }

  get #hasOldMember(): boolean {
    return this.#node.members().some(({ id }) => this.#isNew(id) === false);
  }

  /** Undefined without a connection. */
  #isNew(member: number): boolean | undefined {
    if (member === this.#node.id) return true;
    const level = this.#node.understoodLevelOf(member);
    return level === undefined ? undefined : level >= FeatureLevel.sqliteDigests;
  }
}
