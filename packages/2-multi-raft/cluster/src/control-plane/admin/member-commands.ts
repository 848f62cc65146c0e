import { aborted, check, checkOptions, type FlotillaError, invalidArgument, WHOLE } from '@flotilla/errors/internal';
import { CORDON_DURATION, isSpiffeId, METADATA_GROUP, nodesInState } from '@flotilla/routing/internal';
import type { CordonCommand } from '../members/cordons.js';
import { type AccessChange } from '../metadata/access-state.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { KnownLeaders } from '../leaders/known-leaders.js';
import type { MemberDecisions } from '../members/member-decisions.js';
import type { AddedMember, CordonOptions, Member, Members, PinChange } from '../members/members.js';
import { abortedByCaller } from '../../host/errors.js';
import { waitUntil } from '../../host/async/waits.js';

export interface MemberCommandsOptions {
  readonly view: MetadataView;
  readonly leaders: KnownLeaders;
  readonly decisions: MemberDecisions;
  readonly changeAccess: (change: AccessChange, wait: WaitOptions) => Promise<unknown>;
}

/** `node.members`, on any node. */
export class MemberCommands implements Members {
  readonly #options: MemberCommandsOptions;

  constructor(options: MemberCommandsOptions) {
    this.#options = options;
  }

  list(): readonly Member[] {
    const { view, leaders } = this.#options;
    const groups = [...view.state.routing.groups.values()];
    return [...view.state.topology.nodes.values()].map((node) => ({
      node,
      ...cordonOf(view.state, node.id),
      voterOf: groups.filter(({ voters }) => voters.includes(node.id)).map(({ group }) => group),
      learnerOf: groups.filter(({ learners }) => learners.includes(node.id)).map(({ group }) => group),
      leaderOf: groups.filter(({ group }) => leaders.hints.get(group)?.leader === node.id).map(({ group }) => group),
    }));
  }

  async add(request: { readonly nodeId?: number } = {}, options: WaitOptions = {}): Promise<AddedMember> {
    checkOptions(request, { nodeId: WHOLE });
    const { node } = await this.#options.decisions.decide({ kind: 'add', node: request.nodeId ?? 0 }, options);
    const { clusterId, topology, routing } = this.#options.view.state;
    const metadata = routing.groups.get(METADATA_GROUP);
    const members = nodesInState(topology, 'active').filter(({ id }) => metadata?.voters.includes(id) === true);
    return { nodeId: node, clusterId: clusterId ?? '', seeds: members.flatMap(({ addresses }) => addresses) };
  }

  async remove(node: number, options: WaitOptions = {}): Promise<void> {
    check('node', node, WHOLE);
    await this.#options.decisions.decide({ kind: 'remove', node }, options);
    await this.#untilRemoved(node, options.signal);
  }

  async replace(oldNode: number, newNode: number, options: WaitOptions = {}): Promise<void> {
    check('oldNode', oldNode, WHOLE);
    check('newNode', newNode, WHOLE);
    await this.#options.decisions.decide({ kind: 'replace', node: oldNode, replacement: newNode }, options);
    await this.#untilRemoved(oldNode, options.signal);
  }

  async keep(node: number, options: WaitOptions = {}): Promise<void> {
    check('node', node, WHOLE);
    await this.#options.decisions.decide({ kind: 'keep', node }, options);
  }

  async cordon(node: number, options: CordonOptions = {}): Promise<void> {
    checkOptions(options, { durationMs: CORDON_DURATION });
    const { durationMs, ...wait } = options;
    await this.#changeCordon(
      durationMs === undefined ? { kind: 'cordon', node } : { kind: 'timed-cordon', node, durationMs },
      wait,
    );
  }

  uncordon(node: number, options: WaitOptions = {}): Promise<void> {
    return this.#changeCordon({ kind: 'uncordon', node }, options);
  }

  async #changeCordon(command: CordonCommand, options: WaitOptions): Promise<void> {
    check('node', command.node, WHOLE);
    await this.#options.decisions.decide(command, options);
  }

  async pin(node: number, { add = [], remove = [] }: PinChange, options: WaitOptions = {}): Promise<void> {
    check('node', node, WHOLE);
    const { changeAccess } = this.#options;
    const named = [...add, ...remove];
    if (named.some(isSpiffeId)) {
      if (!named.every(isSpiffeId)) throw invalidArgument('pin', 'change either keys or SPIFFE ids in one call');
      await changeAccess({ kind: 'pin-ids', node, add, remove }, options);
      return;
    }
    for (const key of named) checkPin(key);
    await changeAccess({ kind: 'pin', node, add, remove }, options);
  }

  #untilRemoved(node: number, signal: AbortSignal | undefined): Promise<unknown> {
    const { view } = this.#options;
    let isLeaving = false;
    return waitUntil({
      watch: (listener) => view.watch(listener),
      check: () => {
        const state = view.state.topology.nodes.get(node)?.state;
        if (state === 'draining') isLeaving = true;
        else if (isLeaving && state !== 'decommissioned') throw removalCancelled(node);
        return state === 'decommissioned' ? state : undefined;
      },
      signal,
      aborted: () => abortedByCaller(`the removal of node ${node} goes on`, signal),
    });
  }
}

function cordonOf({ cordons }: MetadataState, node: number): Pick<Member, 'cordon'> {
  const cordon = cordons.get(node);
  return cordon === undefined ? {} : { cordon };
}

function checkPin(key: string): void {
  if (/^[0-9a-f]{64}$/.test(key)) return;
  const reason = `${JSON.stringify(key.slice(0, 80))} is not a SHA-256 of a public key in 64 lower-case hexadecimal digits`;
  throw invalidArgument('pin', reason);
}

function removalCancelled(node: number): FlotillaError {
  const message = `the removal of node ${node} was called off (members keep): it stays. Replicas that have left it stay away`;
  return aborted(message, { outcome: 'unknown' });
}
