import { nothing } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { GroupNode } from '@flotilla/node/internal/server';
import type { Trial } from '../commands/try-commands.js';
import { othersOf } from '../member/other-members.js';
import type { Replica } from '../replica/replica.js';
import { type OtherRuntimes, otherRuntimesOf } from './other-runtimes.js';
import { registeredRuntimes, tryRegistration } from './registered-runtimes.js';
import { SQLITE_RUNTIME, type SqliteRuntime, thisRuntime } from './sqlite-runtime.js';

const RUNTIME_OF_MEMBER: RequestKind<undefined, SqliteRuntime> = {
  id: RequestId.SqliteRuntime,
  name: 'version of SQLite',
  question: nothing,
  answer: SQLITE_RUNTIME,
};

/** The first write after a member has connected waits this long for its answer, at most (ms). */
const ANSWER_TIMEOUT_MS = 1_000;

/** Knows the SQLite of each member: from the member itself if it is connected, and otherwise from the database. */
export class MemberRuntimes {
  readonly #node: GroupNode;
  /** By connection, since a member may return with another. */
  readonly #answers = new WeakMap<object, SqliteRuntime | 'asked' | 'failed'>();

  constructor(node: GroupNode) {
    this.#node = node;
    node.requests.handle(RUNTIME_OF_MEMBER, async () => thisRuntime());
  }

  /** Asks the members that have not answered yet. It waits only for those that it asks for the first time. */
  async learn(): Promise<void> {
    const first: Promise<void>[] = [];
    for (const member of othersOf(this.#node).current) {
      const connection = this.#node.connectionTo(member);
      const answer = connection && this.#answers.get(connection);
      if (connection === undefined || (answer !== undefined && answer !== 'failed')) continue;
      const asking = this.#ask(member, connection);
      if (answer === undefined) first.push(asking);
    }
    await Promise.all(first);
  }

  /** Undefined unless the member is connected, and has answered. */
  ofConnected(member: number): SqliteRuntime | undefined {
    const connection = this.#node.connectionTo(member);
    const answer = connection && this.#answers.get(connection);
    return typeof answer === 'object' ? answer : undefined;
  }

  /**
   * This member, and those that are connected and have its SQLite. Release 0.7 does not tell, and is taken to have it.
   */
  alike(): number[] {
    const { current } = othersOf(this.#node);
    const isAlike = (id: number): boolean => !current.includes(id) || this.ofConnected(id)?.name === thisRuntime().name;
    return this.#node.members().flatMap(({ id, connected }) => (connected && isAlike(id) ? id : []));
  }

  /** What a trial on this replica must know of the other members. */
  othersFor({ database }: Replica): OtherRuntimes {
    const registered = registeredRuntimes(database.connection);
    const others = this.#node.members().filter(({ id }) => id !== this.#node.id);
    return otherRuntimesOf(new Map(others.map(({ id }) => [id, this.ofConnected(id) ?? registered.get(id)])));
  }

  /** Whether this member has yet to note its SQLite in the database. The format of release 0.6 cannot do so. */
  mustRegister({ isUpgraded, database }: Replica): boolean {
    return isUpgraded && registeredRuntimes(database.connection).get(this.#node.id)?.name !== thisRuntime().name;
  }

  tryRegistration({ database }: Replica): Trial<undefined> {
    // A member that has just joined may not know all others yet, so only its own entry changes.
    return tryRegistration(
      database,
      new Map(registeredRuntimes(database.connection)).set(this.#node.id, thisRuntime()),
    );
  }

  async #ask(member: number, connection: object): Promise<void> {
    this.#answers.set(connection, 'asked');
    const asking = this.#node.requests.call(member, RUNTIME_OF_MEMBER, undefined, { timeoutMs: ANSWER_TIMEOUT_MS });
    this.#answers.set(connection, await asking.catch(() => 'failed' as const));
  }
}
