import type { KvStore } from '@flotilla/kv';
import type { IndexAnswer, IndexAsker } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { argumentsOf } from '../instance/arguments.js';
import { answerAboutIndex } from './index-answers.js';
import { IndexKeeper } from './index-keeper.js';
import { IndexMonitor } from './index-monitor.js';
import { type CheckParts, ReplicaCheck } from './replica-check.js';

/** What a member does for indexes, apart from the entries that its commands write. */
export interface Indexes {
  /** Both are to be called several times a second. Only `build` writes. */
  compare(): void;
  build(): void;
  /** Answers the question `index`. */
  answer(store: KvStore, machine: string, call: Call): Promise<IndexAnswer>;
  readonly report: IndexMonitor['report'];
  stop(): void;
}

export function indexesOf(given: CheckParts & { instancesIn(group: number, machine: string): number }): Indexes {
  const parts = { ...given, keeper: new IndexKeeper(given) };
  const monitor = new IndexMonitor(parts);
  const checks = parts.machines.names.map((machine) => new ReplicaCheck(parts, machine));
  return {
    compare() {
      parts.indexVersions.tick();
      for (const check of checks) check.tick();
    },
    build: () => parts.keeper.check(),
    answer: (store, machine, call) =>
      answerAboutIndex(parts, { store, machine, index: call.name, asker: askerIn(call) }),
    report: () => monitor.report(),
    stop() {
      parts.keeper.stop();
      parts.indexVersions.stop();
    },
  };
}

/** A token's holder can send any value. */
function askerIn(call: Call): IndexAsker | undefined {
  const [asker] = argumentsOf(call, undefined) as readonly (Partial<IndexAsker> | null | undefined)[];
  const { node, text, declared } = asker ?? {};
  if (typeof node !== 'number' || typeof text !== 'string') return undefined;
  return { node, text, declared: typeof declared === 'string' ? declared : undefined };
}
