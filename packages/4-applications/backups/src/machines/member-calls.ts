import { type ClusterNode, type MemberServices, type RequestKind, servicesOf } from '@flotilla/cluster/internal';
import { notReady, timedOut } from '@flotilla/errors/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import { MACHINE_BACKUPS_LEVEL } from './machine-requests.js';

/** How long a member may take to answer, by default (ms). */
const ANSWER_MS = 10_000;

type Handler<Q, A> = (question: Q, signal: AbortSignal) => Promise<A>;

/** Requests to any member, also to this one. */
export class MemberCalls {
  readonly node: ClusterNode;
  readonly services: MemberServices;
  readonly runtime: Runtime;
  readonly #handlers = new Map<number, unknown>();

  constructor(node: ClusterNode, runtime: Runtime) {
    this.node = node;
    this.services = servicesOf(node) as MemberServices;
    this.runtime = runtime;
  }

  serve<Q, A>(kind: RequestKind<Q, A>, handler: Handler<Q, A>): void {
    this.#handlers.set(kind.id, handler);
    this.services.serveRequests(kind, (question, _from, signal) => handler(question, signal));
  }

  async ask<Q, A>(
    member: number,
    kind: RequestKind<Q, A>,
    question: Q,
    signal?: AbortSignal,
    timeoutMs: number = ANSWER_MS,
  ): Promise<A> {
    const { peers } = this.services;
    if (peers === undefined) throw notReady('this member is still starting');
    if (!this.node.mayUse(MACHINE_BACKUPS_LEVEL))
      throw notReady(`backups of state machines need cluster level ${MACHINE_BACKUPS_LEVEL}. Upgrade all members`);
    if (member !== peers.nodeId) return await peers.call(member, kind, question, { signal, timeoutMs });
    const handler = this.#handlers.get(kind.id) as Handler<Q, A>;
    const deadline = { ms: timeoutMs, signal, expired: () => timedOut(kind.name, timeoutMs) };
    return await withDeadline(this.runtime, deadline, (ends) => handler(question, ends));
  }

  /** @throws {FlotillaError} NotReady */
  leaderOf(group: number): number {
    const leader = this.node.leaderHint(group)?.node;
    if (leader === undefined) throw notReady(`no leader of group ${group} is known`);
    return leader;
  }
}
