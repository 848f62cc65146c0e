import type { Runtime, Timer } from '@flotilla/runtime';
import type { Peers } from '../peers.js';
import type { HostedGroups } from '../../host/group-set/hosted-groups.js';
import type { KnownLeaders } from './known-leaders.js';
import { LEADER_ANNOUNCEMENT, type LeaderAnnouncement } from '../member-requests.js';

/** Options for `LeaderAnnouncements`. */
export interface LeaderAnnouncementsOptions {
  readonly runtime: Runtime;
  readonly groups: HostedGroups;
  readonly leaders: KnownLeaders;
  readonly peers: Peers;
  /** Time between two repetitions, in ms. */
  readonly repeatMs: number;
  /** A hint changed. */
  readonly learned: (group: number) => void;
}

/**
 * Leaders announce their groups to all peers after an election, and to each peer that connects. They also repeat it now and
 * then: a peer can lose a hint, and would not move or rebalance a group without a known leader.
 */
export class LeaderAnnouncements {
  readonly #options: LeaderAnnouncementsOptions;
  readonly #won = new Map<number, number>();
  #scheduled = false;
  #timer: Timer | undefined;

  constructor(options: LeaderAnnouncementsOptions) {
    this.#options = options;
  }

  start(): void {
    const { runtime, repeatMs, peers } = this.#options;
    this.#timer = runtime.setTimer(repeatMs, () => {
      this.start();
      for (const node of peers.connected()) this.connected(node);
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Announces an election that this node won. Those of one turn are batched. */
  won(group: number, term: number): void {
    this.#won.set(group, term);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#options.runtime.nextTurn(() => {
      this.#scheduled = false;
      const led = [...this.#won].map(([wonGroup, wonTerm]) => ({ group: wonGroup, term: wonTerm }));
      this.#won.clear();
      for (const node of this.#options.peers.connected()) this.#tell(node, led);
    });
  }

  /** Announces all led groups to a node. */
  connected(node: number): void {
    const led = this.#options.groups.led().map(({ group, term }) => ({ group, term }));
    if (led.length > 0) this.#tell(node, led);
  }

  /** Another node says that it leads these groups. */
  heard(node: number, led: readonly LeaderAnnouncement[]): void {
    for (const { group, term } of led) {
      if (this.#options.leaders.hints.learn(group, node, term)) this.#options.learned(group);
    }
  }

  #tell(node: number, led: readonly LeaderAnnouncement[]): void {
    // The next repetition makes up for a failure.
    this.#options.peers.call(node, LEADER_ANNOUNCEMENT, led).catch(() => undefined);
  }
}
