import { struct, trailing, utf8 } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { type MemberServices, peersOf, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import { notReady, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';

interface Addressed<Q> {
  readonly question: Q;
  /** Left out for `default`. */
  readonly database: string | undefined;
}

type Handler<Q, A> = (question: Q, from: number) => Promise<A>;

/** Takes the requests between members that are about one database to the part that serves it. */
export class DatabaseRequests {
  readonly #node: ClusterNode;
  /** By the id of the request, and then by database. */
  readonly #handlers = new Map<number, Map<string, Handler<never, unknown>>>();

  constructor(node: ClusterNode) {
    this.#node = node;
  }

  serve<Q, A>(database: string, kind: RequestKind<Q, A>, handler: Handler<Q, A>): void {
    const known = this.#handlers.get(kind.id);
    const handlers = (known ?? new Map<string, Handler<never, unknown>>()).set(database, handler);
    if (known !== undefined) return;
    this.#handlers.set(kind.id, handlers);
    (servicesOf(this.#node) as MemberServices).serveRequests(addressed(kind), async (request, from) => {
      const { question, database: name = DEFAULT_MACHINE } = request;
      const own = handlers.get(name) as Handler<Q, A> | undefined;
      if (own === undefined) throw notReady(`member ${this.#node.nodeId} has no database ${shown(name)}`);
      return await own(question, from.node);
    });
  }

  async call<Q, A>(
    {
      member,
      database,
      timeoutMs,
    }: { readonly member: number; readonly database: string; readonly timeoutMs?: number },
    kind: RequestKind<Q, A>,
    question: Q,
  ): Promise<A> {
    const peers = peersOf(this.#node);
    if (peers === undefined) throw notReady('this member is starting');
    const request = { question, database: database === DEFAULT_MACHINE ? undefined : database };
    return await peers.call(member, addressed(kind), request, timeoutMs === undefined ? {} : { timeoutMs });
  }
}

function addressed<Q, A>(kind: RequestKind<Q, A>): RequestKind<Addressed<Q>, A> {
  return { ...kind, question: struct<Addressed<Q>>({ question: kind.question, database: trailing(utf8()) }) };
}
