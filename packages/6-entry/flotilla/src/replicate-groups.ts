import {
  type CallOptions,
  type ClusterNode,
  type QueryEntry,
  SessionStateMachine,
  type StateMachine,
} from '@flotilla/cluster';
import { checkStateMachine, type RunCall, serveAllGroups } from '@flotilla/cluster/internal';
import { invalidArgument, invalidConfig } from '@flotilla/errors/internal';
import type { EmbeddedServer, ServeOptions } from '@flotilla/node';
import { embeddedServerOf, inOwnContext, startEmbedded } from '@flotilla/node/internal/server';

/** Options for `replicate` with a state machine over bytes in each group of a cluster. */
export interface BytesMemberOptions extends Omit<
  ServeOptions,
  'quotaBytes' | 'visitorQuotaBytes' | 'historyBytes' | 'historyVersions'
> {
  /** Makes a new, empty state machine each time it is called. Its groups split if it has `fork` or `dropVshard`. */
  readonly machine: () => StateMachine;
}

/**
 * A member of a cluster that has a state machine over bytes in each group. It has no keys, so its client only
 * administers.
 */
export interface BytesMember extends EmbeddedServer, Pick<ClusterNode, 'call' | 'query'> {
  /**
   * Asks the machine's `queryAll` in every group. A loop gets each entry once, also through elections, moves and
   * splits, or it throws. It holds at most four pages of about 1 MiB, and `timeoutMs` is for each page.
   */
  queryAll(question: Uint8Array, options?: CallOptions): AsyncIterable<QueryEntry>;
}

/** `replicate` for a function that makes state machines over bytes. */
export async function replicateGroups(options: BytesMemberOptions): Promise<BytesMember> {
  const { machine, ...serveOptions } = options;
  if ('members' in options) throw invalidConfig('members', 'needs a state machine itself as machine, not a function');
  const ofStore = ['quotaBytes', 'visitorQuotaBytes', 'historyBytes', 'historyVersions'].find(
    (name) => name in options,
  );
  if (ofStore !== undefined) throw invalidConfig(ofStore, 'does not apply to a state machine over bytes');
  checkFactory(machine);
  const stateMachine = (): StateMachine => new SessionStateMachine(machine());
  const started = await startEmbedded(serveOptions, () => ({ stateMachine }));
  const { node } = started.open;
  const run: RunCall = (call) => started.lifecycle.calls.run(() => inOwnContext(call));
  const allGroups = serveAllGroups(node, run);
  return {
    ...embeddedServerOf(started),
    call: (key, command, wait) => run(() => node.call(key, command, wait)),
    query: (key, question, wait) => run(() => node.query(key, question, wait)),
    queryAll: (question, wait) => allGroups.query(question, wait),
  };
}

/** Groups open long after the start, and those that shared a machine would corrupt each other. */
function checkFactory(machine: () => StateMachine): void {
  if (Function.prototype.toString.call(machine).startsWith('class'))
    throw invalidArgument('machine', 'must be a function such as () => new Counter(), got a class');
  const first = machine();
  checkStateMachine('machine()', first);
  // The constructor refuses a machine on disk that has `fork`.
  if (new SessionStateMachine(first).inner === machine())
    throw invalidArgument('machine', 'must return a new state machine for each group');
}
