import { METADATA_GROUP } from '@flotilla/routing';
import type { HostedGroups, WaitOptions } from '../../host/group-set/hosted-groups.js';
import { encodeMetadataEntry, type MetadataEntry } from '../metadata/metadata-entry.js';
import { decodeMetadataResult, type MetadataOutcome, type MetadataProposed } from '../metadata/metadata-result.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { MetadataView } from '../metadata/metadata-view.js';
import { METADATA_PROPOSE } from './member-requests.js';
import type { MetadataLeadership } from './metadata-leadership.js';
import type { Peers } from './peers.js';
import { type LeaderCall, type LeaderFinder, redirect, serveOnLeader } from './through-leader.js';

/** Options for a `MetadataGroup`. */
export interface MetadataGroupOptions {
  readonly view: MetadataView;
  readonly leadership: MetadataLeadership;
  readonly groups: HostedGroups;
  readonly leaders: LeaderFinder;
  readonly peers: Peers;
}

/** The part of `MetadataGroup` that reconcile steps use. */
export type MetadataAuthority = Pick<MetadataGroup, 'state' | 'acting' | 'propose'>;

/** Access to group 0: its state, whether this node leads it, and proposals to it. */
export class MetadataGroup {
  readonly #options: MetadataGroupOptions;
  readonly #proposeOnLeader: LeaderCall<Uint8Array, MetadataProposed>;

  constructor(options: MetadataGroupOptions) {
    this.#options = options;
    this.#proposeOnLeader = serveOnLeader(options, METADATA_PROPOSE, (command, wait) =>
      this.#proposeHere(command, wait),
    );
  }

  /** The latest metadata that this node knows. */
  get state(): MetadataState {
    return this.#options.view.state;
  }

  /** Whether this node leads group 0, and may act as its leader. */
  get acting(): boolean {
    return this.#options.leadership.acting;
  }

  /**
   * Commits an entry in group 0, wherever its leader is. Rejects with its refusal, NotLeader, NotReady, or an unknown
   * outcome.
   */
  async propose(entry: MetadataEntry, wait: WaitOptions = {}): Promise<MetadataOutcome> {
    const { index, term, result } = await this.#proposeOnLeader(encodeMetadataEntry(entry), wait);
    return { index, term, ...decodeMetadataResult(result) };
  }

  /**
   * Commits an entry that only group 0's leader may decide on. Rejects with NotLeader or NotReady if this node does not
   * lead.
   */
  async proposeAsLeader(entry: MetadataEntry, wait: WaitOptions): Promise<MetadataOutcome> {
    this.checkActing();
    return this.propose(entry, wait);
  }

  /** @throws {FlotillaError} NotLeader or NotReady if this node does not lead group 0 */
  checkActing(): void {
    if (!this.acting) throw redirect(this.#options.leaders);
  }

  async #proposeHere(command: Uint8Array, wait: WaitOptions): Promise<MetadataProposed> {
    this.checkActing();
    const { index, term, result } = await this.#options.groups.proposeToGroup(METADATA_GROUP, command, wait);
    return { index, term, result };
  }
}
