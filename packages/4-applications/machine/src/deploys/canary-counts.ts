import type { Rollout } from './rollout.js';

/** Counts the calls of one machine during a hold, so that an operator can compare the failures of two releases. */
export class CanaryCounts {
  /** Since an operator began to hold the next release. Undefined while none is held. */
  counts: { calls: number; failures: number } | undefined;

  constructor(rollout: Pick<Rollout, 'record' | 'onChange'>) {
    let withdrawnCount = 0;
    rollout.onChange(() => {
      const { canary, withdrawn } = rollout.record;
      // After a withdrawal, the stable release is compared with the next canary.
      const kept = withdrawn.length === withdrawnCount ? this.counts : undefined;
      withdrawnCount = withdrawn.length;
      this.counts = canary && (kept ?? { calls: 0, failures: 0 });
    });
  }

  ran(hasSucceeded: boolean): void {
    if (this.counts !== undefined) this.counts.calls++;
    if (!hasSucceeded) this.refused();
  }

  /** A call that was counted as a success has failed afterwards. */
  refused(): void {
    if (this.counts !== undefined) this.counts.failures++;
  }
}
