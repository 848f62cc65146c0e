import { crc32c } from '@flotilla/bytes';
import { decodeCommand, errorOfAnswer, vshardOfCommand } from '@flotilla/protocol/internal';
import type { Observation, ObservationKind } from '../observation/observation.js';
import type { ObservedCluster } from '../observation/observed-cluster.js';
import {
  type AppliedEntry,
  envelopeOf,
  FirstApplied,
  isRefusedAsMoved,
  sessionCommandKey,
  splitOf,
} from '../observation/session-entry.js';
import { defineInvariant, type InvariantFactory } from './define-invariant.js';
import { type Invariant, violated } from './invariant.js';

/**
 * A session's command is applied once, however often it is in the log (thesis, section 6.3). A duplicate gets the
 * original result or is refused. Only for applications that use session envelopes.
 */
export class ExactlyOnce implements Invariant {
  readonly name = 'exactly-once';
  readonly hears: readonly ObservationKind[] = ['applied'];
  readonly #firstApplied = new FirstApplied();
  /** By session and sequence: the digest of the result. */
  readonly #results = new Map<string, number>();

  observe(observation: Observation, _cluster: ObservedCluster): void {
    for (const { group, index, data, answer } of this.#firstApplied.of(observation)) {
      const envelope = envelopeOf(data);
      if (envelope?.kind !== 'command' || answer === undefined || isRefusedAsMoved(answer)) continue;
      const [key, digest] = [sessionCommandKey(envelope), crc32c(answer)];
      if ((this.#results.get(key) ?? digest) !== digest) {
        const text = `command ${index} of group ${group} was applied before`;
        violated(this.name, `${text}, and has another result now (session and sequence ${key})`);
      }
      this.#results.set(key, digest);
    }
  }
}

/**
 * One group at a time applies the commands of a vShard, and only a fork in its log hands the vShard on. At rest, the
 * routing gives each child the vShards that it was handed. Only for the key-value store.
 */
export const oneOwnerPerVshard: InvariantFactory = defineInvariant(
  'one-owner-per-vshard',
  ({ on, onSettled, fail }) => {
    const firstApplied = new FirstApplied();
    const owners = new Map<number, number>();
    const children = new Set<number>();
    const claim = (group: number, vshard: number, nextOwner: number): void => {
      const owner = owners.get(vshard) ?? group;
      if (owner !== group) fail(`group ${group} acts for vShard ${vshard}, which group ${owner} owns`);
      owners.set(vshard, nextOwner);
    };
    on('applied', (observation) => {
      for (const entry of firstApplied.of(observation)) {
        const split = splitOf(entry.data);
        if (split !== undefined && !children.has(split.child)) {
          children.add(split.child);
          for (const vshard of split.vshards) claim(entry.group, vshard, split.child);
        }
        const vshard = appliedVshard(entry);
        if (vshard !== undefined) claim(entry.group, vshard, entry.group);
      }
    });
    onSettled(({ computers }, core) => {
      for (const name of core) {
        for (const { group, vshardCount } of computers.get(name)?.figures?.status.groups ?? []) {
          const owned = [...owners.values()].filter((owner) => owner === group).length;
          if (!children.has(group) || owned === vshardCount) continue;
          fail(`${name} routes ${vshardCount} vShards to group ${group}, which owns ${owned}`);
        }
      }
    });
  },
);

/** The vShard of a command that was not refused. */
function appliedVshard({ data, answer }: AppliedEntry): number | undefined {
  const envelope = envelopeOf(data);
  if ((envelope?.kind !== 'bare' && envelope?.kind !== 'command') || answer === undefined) return undefined;
  return errorOfAnswer(answer) === undefined ? vshardOfCommand(decodeCommand(envelope.command)) : undefined;
}
