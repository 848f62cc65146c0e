import type { CallOptions } from '../data/requests.js';

/** What holds for the releases of a cluster's program after a change. */
export interface RolloutState {
  /** The groups of the canary, without those split from them since. Empty unless the next release is held. */
  readonly groups: readonly number[];
  /** The ids and names of the withdrawn releases. */
  readonly withdrawn: readonly string[];
}

/**
 * Limits which instances and tenants meet a release of the program. A member whose release is held or withdrawn
 * keeps voting, but is unready. Each call can be repeated.
 */
export interface Releases {
  /**
   * Call it before a deploy. The releases that run now become the stable ones, and any other runs only in
   * this many groups. Another call changes the number. Rejects with InvalidArgument during a deploy.
   */
  hold(share: { readonly groups: number }, options?: CallOptions): Promise<RolloutState>;
  /** Ends the hold, so that the newest release that is not withdrawn gets all groups. */
  promote(options?: CallOptions): Promise<RolloutState>;
  /**
   * The members with this release run no more calls, timers, effects or migrations, also after a restart. Rejects with
   * InvalidArgument if no member has it, or if no member with a stable release would be left.
   *
   * @param release Its id in the status, or its option `release`
   */
  withdraw(release: string, options?: CallOptions): Promise<RolloutState>;
  /** Undoes `withdraw`. Rejects with InvalidArgument for a release that is neither withdrawn nor running. */
  reinstate(release: string, options?: CallOptions): Promise<RolloutState>;
}
