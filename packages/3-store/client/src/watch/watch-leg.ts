import type { FlotillaError } from '@flotilla/errors';
import type { GroupStart, WatchMessage } from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import type { LinkWatch, WatchReply } from '../connection/link-watches.js';
import type { NodeLink } from '../connection/node-link.js';

/** How a watch reaches a group. */
export interface WatchRoute {
  readonly link: NodeLink;
  /** It goes through a relay, since no replica was connected. */
  readonly mayRelay: boolean;
  readonly isOnOwnServer: boolean;
}

/** The watch that a leg belongs to. */
export interface LegOwner {
  readonly spec: Omit<WatchMessage, 'kind' | 'id' | 'group' | 'startRevision'>;
  startOf(part: number): GroupStart;
  received(leg: WatchLeg, part: number, reply: WatchReply): void;
  lost(leg: WatchLeg, error: FlotillaError): void;
}

/** The parts of a watch that one server serves: several if it merges them, and otherwise one. */
export class WatchLeg implements LinkWatch, WatchRoute {
  readonly link: NodeLink;
  readonly mayRelay: boolean;
  readonly isOnOwnServer: boolean;
  readonly isMerged: boolean;
  readonly parts: Set<number> = new Set();
  /** Runs while a part has not started. */
  timer: Timer | undefined;
  /** The number of those parts. */
  starting = 0;
  readonly #owner: LegOwner;

  constructor(owner: LegOwner, route: WatchRoute, isMerged: boolean) {
    this.#owner = owner;
    ({ link: this.link, mayRelay: this.mayRelay, isOnOwnServer: this.isOnOwnServer } = route);
    this.isMerged = isMerged;
  }

  add(parts: readonly number[]): void {
    const isFirst = this.parts.size === 0;
    for (const part of parts) this.parts.add(part);
    this.starting += parts.length;
    if (isFirst) this.link.watch(this);
    else this.link.tell(this, (writer, id) => writer.watchMore(id, parts.map(this.#owner.startOf)));
  }

  close(): void {
    this.timer?.cancel();
    this.link.unwatch(this);
  }

  begin(id: number): WatchMessage {
    const { spec, startOf } = this.#owner;
    const groups = [...this.parts].map(startOf);
    const first = { kind: 'watch', id, ...spec, ...(groups[0] as GroupStart) } as const;
    // Only a merged watch can leave out the progress that says nothing new.
    return this.isMerged ? { ...first, groups } : { ...first, progress: true };
  }

  received(reply: WatchReply): void {
    for (const part of reply.group === undefined ? [...this.parts] : [reply.group]) {
      if (this.parts.has(part)) this.#owner.received(this, part, reply);
    }
  }

  lost(error: FlotillaError): void {
    this.#owner.lost(this, error);
  }
}
