import { decodeCommand, errorOfAnswer, vshardOfCommand } from '@flotilla/kv/internal/protocol';
import { METADATA_GROUP, type Split } from '@flotilla/routing';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import { envelopeOf, splitOf } from '../observation/session-entry.js';
import { type Invariant, violated } from './invariant.js';

/** First byte of a session's result that is not a refusal. */
const APPLIED = 0;

/**
 * One group at a time applies the commands of a vShard, and only a fork in its log hands the vShard on. At rest, the
 * routing gives each child the vShards that it was handed. Only for the key-value store.
 */
export class OneOwnerPerVshard implements Invariant {
  readonly name = 'one-owner-per-vshard';
  readonly hears: readonly ObservationKind[] = ['applied'];
  readonly #owners = new Map<number, number>();
  readonly #children = new Set<number>();
  /** By group: the highest checked index. */
  readonly #checkedIndex = new Map<number, number>();

  observe(observation: Observation): void {
    if (observation.kind !== 'applied' || observation.replica.group === METADATA_GROUP) return;
    const { group } = observation.replica;
    for (const [at, { index, data }] of observation.commands.entries()) {
      if (index <= (this.#checkedIndex.get(group) ?? 0)) continue;
      this.#checkedIndex.set(group, index);
      const split = splitOf(data);
      if (split !== undefined) this.#forked(group, split);
      const vshard = appliedVshard(data, observation.results[at]);
      if (vshard !== undefined) this.#claim(group, vshard);
    }
  }

  #forked(parent: number, { child, vshards }: Split): void {
    if (this.#children.has(child)) return;
    this.#children.add(child);
    for (const vshard of vshards) {
      this.#claim(parent, vshard);
      this.#owners.set(vshard, child);
    }
  }

  #claim(group: number, vshard: number): void {
    const owner = this.#owners.get(vshard) ?? group;
    if (owner !== group) violated(this.name, `group ${group} acts for vShard ${vshard}, which group ${owner} owns`);
    this.#owners.set(vshard, group);
  }

  settled({ machines }: ObservedCluster, core: readonly string[]): void {
    for (const name of core) {
      for (const { group, vshardCount } of machines.get(name)?.figures?.status.groups ?? []) {
        const owned = [...this.#owners.values()].filter((owner) => owner === group).length;
        if (!this.#children.has(group) || owned === vshardCount) continue;
        violated(this.name, `${name} routes ${vshardCount} vShards to group ${group}, which owns ${owned}`);
      }
    }
  }
}

/** The vShard of a command that was not refused. */
function appliedVshard(data: Uint8Array, result: Uint8Array | undefined): number | undefined {
  const envelope = envelopeOf(data);
  if ((envelope?.kind !== 'bare' && envelope?.kind !== 'command') || result?.[0] !== APPLIED) return undefined;
  return errorOfAnswer(result.subarray(1)) === undefined ? vshardOfCommand(decodeCommand(envelope.command)) : undefined;
}
