// How a server of a cluster uses its `MemberNotes`.
import type { ClusterNode } from '@flotilla/cluster';
import { MemberNotes } from '../lifecycle/member-notes.js';
import type { ServerConfig } from './server-config.js';

/** Undefined if the server may keep no notes. */
export function notesOf({ node, dataFolder }: ServerConfig): Promise<MemberNotes | undefined> {
  const { seeds = [], listen, advertise = [], founders } = node;
  const own = seeds.filter((seed) => listen.includes(seed) || advertise.includes(seed));
  const mayFoundAlone = founders === 1 || (own.length > 0 && own.length === seeds.length);
  return MemberNotes.open({ dataFolder, mayFoundAlone });
}

/** The settings with which a founder joins the noted members. Only `forceBootstrap` still founds a cluster. */
export function withNotedSeeds(config: ServerConfig, others: readonly string[] = []): ServerConfig {
  if (others.length === 0 || config.node.forceBootstrap === true) return config;
  const seeds = [...(config.node.seeds ?? []), ...others];
  return { ...config, node: { ...config.node, seeds, existingCluster: true } };
}

/** Keeps the notes up to date until the result is disposed. */
export function followMembers(node: ClusterNode, notes: MemberNotes): Disposable {
  const update = (): void => {
    // Until then, the folder may be an old copy.
    if (node.lifecycle.phase !== 'ready') return;
    const members = [...node.topology().nodes.values()].filter(
      ({ id, state, voter }) => id !== node.nodeId && state !== 'decommissioned' && voter,
    );
    notes.update(
      node.addresses[0],
      members.flatMap(({ addresses }) => addresses.slice(0, 1)),
    );
  };
  const ends = [node.watchMetadata(update), node.watchLifecycle(update)];
  update();
  return { [Symbol.dispose]: () => ends.forEach((unwatch) => unwatch()) };
}
