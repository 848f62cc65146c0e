import type { FlotillaClient } from '@flotilla/client';
import type { ClusterNode } from '@flotilla/cluster';
import { aborted, shutdown, timedOut } from '@flotilla/errors/internal';
import { onAbort, type Runtime, withDeadline } from '@flotilla/runtime';
import type { AnyMachine } from './define-machine.js';
import { type InstanceOptions, type Instances, instancesOf } from './instances.js';
import { type MemberChanges, memberChangesOf } from './member-changes.js';

/** A member of a cluster that runs a machine. It takes calls for all instances, wherever their replicas are. */
export interface Member<M extends AnyMachine> extends Instances<M>, MemberChanges, AsyncDisposable {
  /** The node itself: status, metrics, members and groups. */
  readonly node: ClusterNode;
  /** Resolves once this member serves; rejects with what made it fail. Calls wait for that by themselves. */
  ready(signal?: AbortSignal): Promise<void>;
  /** Hands over leadership, then closes everything. Idempotent. */
  stop(): Promise<void>;
}

/** A running node with `groupsOfMachine`, and how to reach and stop it. */
export interface MemberParts<M extends AnyMachine> {
  readonly machine: M;
  readonly node: ClusterNode;
  readonly runtime: Runtime;
  /** Connects a client to the node's cluster. Called once the node is ready, and again after a failure. */
  readonly connect: () => Promise<FlotillaClient>;
  readonly stop: () => Promise<void>;
}

/** That of the client's calls, in ms. */
const DEFAULT_TIMEOUT_MS = 10_000;

/** Makes a node a member that takes calls. It is a client of its own cluster, which finds leaders and retries. */
export function memberOf<M extends AnyMachine>(parts: MemberParts<M>): Member<M> {
  const { machine, node } = parts;
  const client = new OwnClient(parts);
  let stopping: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    try {
      await client.close();
    } finally {
      await parts.stop();
    }
  };
  const stop = (): Promise<void> => (stopping ??= close());
  return {
    ...instancesOf(
      machine,
      (options) => client.get(options),
      () => node.nodeId,
    ),
    ...memberChangesOf(node),
    node,
    ready: (signal) => node.whenReady(signal),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/** A member's client. It connects at the first call, since the cluster may not be founded before. */
class OwnClient {
  readonly #parts: MemberParts<AnyMachine>;
  readonly #closed = new AbortController();
  #client: FlotillaClient | undefined;
  #connecting: Promise<FlotillaClient> | undefined;

  constructor(parts: MemberParts<AnyMachine>) {
    this.#parts = parts;
  }

  get({ timeoutMs: ms = DEFAULT_TIMEOUT_MS, signal }: InstanceOptions): FlotillaClient | Promise<FlotillaClient> {
    if (this.#client !== undefined) return this.#client;
    const wait = (deadline: AbortSignal): Promise<FlotillaClient> =>
      new Promise((resolve, reject) => {
        const forget = onAbort(deadline, () => reject(deadline.reason));
        (this.#connecting ??= this.#connect()).then(resolve, reject).finally(forget);
      });
    const waiting = withDeadline(this.#parts.runtime, { ms, signal, expired: () => this.#notReadyAfter(ms) }, wait);
    return waiting.catch((cause: unknown) => {
      throw signal?.aborted === true ? aborted('the call was aborted', { outcome: 'definite', cause }) : cause;
    });
  }

  async #connect(): Promise<FlotillaClient> {
    const { signal } = this.#closed;
    try {
      await this.#parts.node.whenReady(signal);
      return (this.#client = await this.#parts.connect());
    } catch (error) {
      this.#connecting = undefined;
      throw signal.aborted ? signal.reason : error;
    }
  }

  #notReadyAfter(ms: number): Error {
    const reasons = this.#parts.node.readiness().flatMap(({ ok, detail }) => (ok ? [] : [detail]));
    const message = `this member was not ready within ${ms} ms, and nothing was changed: ${reasons.join('; ')}`;
    return timedOut('call', ms, { message, outcome: 'definite' });
  }

  async close(): Promise<void> {
    this.#closed.abort(shutdown('this member was stopped', { outcome: 'definite' }));
    await (await this.#connecting?.catch(() => undefined))?.close();
  }
}
