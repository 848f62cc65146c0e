// Tells a search which version of an index it must read, and what that waits for.
import { invalidArgument, notReady, shown } from '@flotilla/errors/internal';
import type { KvStore } from '@flotilla/kv';
import type { IndexAnswer, IndexAsker } from '@flotilla/machine-format/internal';
import type { IndexKeeper, KeeperParts } from './index-keeper.js';
import { type Holding, type Holdings, mainOf } from './index-plan.js';

interface IndexQuestion {
  readonly store: KvStore;
  readonly machine: string;
  readonly index: string;
  /** Undefined for a caller without the code. */
  readonly asker: IndexAsker | undefined;
}

type AnswerParts = KeeperParts & { readonly keeper: IndexKeeper };

/** Rejects with InvalidArgument if no live member has the index. */
export async function answerAboutIndex(parts: AnswerParts, question: IndexQuestion): Promise<IndexAnswer> {
  const { store, machine, index, asker } = question;
  const indexVersions = parts.indexVersions.of(machine);
  const settling = indexVersions.whenSettled();
  // Another member can answer meanwhile, unless the question is about this one's code.
  if (settling !== undefined && asker?.node !== parts.node.nodeId)
    throw notReady('this member is comparing its indexes');
  await settling;
  const indexVersion = indexVersionFor(index, asker, indexVersions.holdings);
  if (indexVersion === undefined) {
    await checkKnown(parts, question);
    return { signature: undefined, obstacle: 'no running member has compared its code yet', hasIndexVersions: true };
  }
  const locations = indexVersions.plan.locations.filter(
    (each) => each.index === index && each.indexVersion === indexVersion,
  );
  const { obstacles } = parts.keeper.progressOf(store, machine);
  const [obstacle] = locations.flatMap(({ name }) => obstacles.get(name)?.reason ?? []);
  return {
    signature: indexVersion,
    obstacle,
    hasIndexVersions: true,
    hasSide: locations.some(({ name }) => name !== index),
  };
}

/** A member gets the version of its own code. A client gets the one in the main location, which is the old one. */
function indexVersionFor(index: string, asker: IndexAsker | undefined, holdings: Holdings): string | undefined {
  const main = mainOf(index, holdings);
  if (asker === undefined) return main?.indexVersion;
  if (asker.declared !== undefined) return asker.declared;
  const isSame = (holding: Holding): boolean => holding.index === index && holding.text === asker.text;
  if (asker.node !== 0) return holdings.get(asker.node)?.find(isSame)?.indexVersion;
  // The caller has the code but is not a member, such as a tab without a replica.
  const alike = [...holdings.values()].flat().filter(isSame);
  return (alike.find(({ indexVersion }) => indexVersion === main?.indexVersion) ?? alike[0] ?? main)?.indexVersion;
}

async function checkKnown({ memberIndexes }: AnswerParts, { machine, index }: IndexQuestion): Promise<void> {
  const versions = [...(await memberIndexes.ofLiveMembers(machine)).values()].flatMap((each) => each.slice(-1));
  const known = [...new Set(versions.flatMap(({ indexes }) => indexes.map(({ name }) => name)))];
  if (known.includes(index)) return;
  const others = known.length === 0 ? '' : `; it has ${known.join(', ')}`;
  throw invalidArgument('index', `the machine ${shown(machine)} has no index ${shown(index)}${others}`);
}
