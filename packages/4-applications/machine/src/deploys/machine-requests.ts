import { struct, trailing, utf8 } from '@flotilla/bytes/internal';
import type { ClusterNode } from '@flotilla/cluster';
import { type MemberServices, peersOf, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import { notReady, shown } from '@flotilla/errors/internal';
import { DEFAULT_MACHINE } from '@flotilla/protocol/internal';

interface Addressed<Q> {
  readonly question: Q;
  /** Left out for `default`. */
  readonly machine: string | undefined;
}

type Handler<Q, A> = (question: Q, from: number) => Promise<A>;

/** Takes the requests between members that are about one machine to the part that serves it. */
export class MachineRequests {
  readonly #node: ClusterNode;
  /** By the id of the request, and then by machine. */
  readonly #handlers = new Map<number, Map<string, Handler<never, unknown>>>();

  constructor(node: ClusterNode) {
    this.#node = node;
  }

  serve<Q, A>(machine: string, kind: RequestKind<Q, A>, handler: Handler<Q, A>): void {
    const known = this.#handlers.get(kind.id);
    const handlers = (known ?? new Map<string, Handler<never, unknown>>()).set(machine, handler);
    if (known !== undefined) return;
    this.#handlers.set(kind.id, handlers);
    (servicesOf(this.#node) as MemberServices).serveRequests(addressed(kind), async (request, from) => {
      const { question, machine: name = DEFAULT_MACHINE } = request;
      const own = handlers.get(name) as Handler<Q, A> | undefined;
      if (own === undefined) throw notReady(`member ${this.#node.nodeId} has no machine ${shown(name)}`);
      return await own(question, from.node);
    });
  }

  async call<Q, A>(
    { member, machine, timeoutMs }: { readonly member: number; readonly machine: string; readonly timeoutMs?: number },
    kind: RequestKind<Q, A>,
    question: Q,
  ): Promise<A> {
    const peers = peersOf(this.#node);
    if (peers === undefined) throw notReady('this member is starting');
    const request = { question, machine: machine === DEFAULT_MACHINE ? undefined : machine };
    return await peers.call(member, addressed(kind), request, timeoutMs === undefined ? {} : { timeoutMs });
  }
}

function addressed<Q, A>(kind: RequestKind<Q, A>): RequestKind<Addressed<Q>, A> {
  return { ...kind, question: struct<Addressed<Q>>({ question: kind.question, machine: trailing(utf8()) }) };
}
