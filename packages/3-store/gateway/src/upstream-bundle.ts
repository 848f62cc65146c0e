import type { LinkWatch, NodeLink, WatchReply } from '@flotilla/client/internal';
import type { FlotillaError } from '@flotilla/errors';
import type { WatchMessage } from '@flotilla/protocol';

/** How an upstream watch speaks to the other server. A `NodeLink` is one way. */
export type UpstreamWay = Pick<NodeLink, 'unwatch' | 'requestProgress'>;

/** The watches of one range in several groups of another server, which travel as one merged watch. */
class UpstreamBundle implements LinkWatch, UpstreamWay {
  readonly members = new Map<number, LinkWatch>();
  readonly #groups = new Map<LinkWatch, number>();
  readonly #link: NodeLink;
  readonly #close: () => void;

  /** @param close Called when it takes no further groups */
  constructor(link: NodeLink, close: () => void) {
    this.#link = link;
    this.#close = close;
  }

  add(group: number, watch: LinkWatch): void {
    this.members.set(group, watch);
    this.#groups.set(watch, group);
  }

  begin(id: number): WatchMessage {
    this.#close();
    const parts = Array.from(this.members.values(), (watch) => watch.begin(id));
    const groups = parts.map(({ group, splits = 0, startRevision }) => ({ group, splits, startRevision }));
    return { ...(parts[0] as WatchMessage), groups, progress: false };
  }

  unwatch(watch: LinkWatch): void {
    const group = this.#groups.get(watch);
    if (group === undefined) return;
    this.#groups.delete(watch);
    this.members.delete(group);
    if (this.members.size > 0) return this.#link.tell(this, (writer, id) => writer.unwatch(id, group));
    this.#close();
    this.#link.unwatch(this);
  }

  requestProgress(watch: LinkWatch): void {
    const group = this.#groups.get(watch);
    if (group !== undefined) this.#link.tell(this, (writer, id) => writer.progress(id, group));
  }

  received(reply: WatchReply): void {
    if (reply.group !== undefined) this.members.get(reply.group)?.received(reply);
    else for (const watch of this.members.values()) watch.received(reply);
  }

  lost(error: FlotillaError): void {
    this.#close();
    for (const watch of this.members.values()) watch.lost(error);
  }
}

/** Bundles the upstream watches that begin in one turn. */
export class UpstreamBundles {
  /** Those that are not sent yet, by what they watch. */
  readonly #open = new WeakMap<NodeLink, Map<string, UpstreamBundle>>();

  /** Starts the watch of a group. @param key Equal for the watches that differ only in their groups */
  watch(link: NodeLink, key: string, group: number, watch: LinkWatch): UpstreamWay {
    const open = this.#open.get(link) ?? new Map<string, UpstreamBundle>();
    this.#open.set(link, open);
    const present = open.get(key);
    if (present?.members.has(group) === false) {
      present.add(group, watch);
      return present;
    }
    const bundle: UpstreamBundle = new UpstreamBundle(link, () => open.get(key) === bundle && open.delete(key));
    open.set(key, bundle);
    bundle.add(group, watch);
    link.watch(bundle);
    return bundle;
  }
}
