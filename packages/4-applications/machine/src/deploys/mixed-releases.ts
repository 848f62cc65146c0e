import type { TenantsReport } from '@flotilla/kv/internal/endpoint';
import { differingFiles, isSameBuild, takesSameCalls } from './differing-files.js';
import type { DeployedRelease } from './release.js';

const FILES_SHOWN_MAX = 5;

export type MixedReleases = NonNullable<NonNullable<TenantsReport['release']>['mixed']>;

/** Knows since when other members have had other releases than this one, and in which files those differ. */
export class MixedReleasesWatch {
  #mixed: (Omit<MixedReleases, 'forMs'> & { readonly sinceMs: number }) | undefined;

  update(own: DeployedRelease, others: readonly DeployedRelease[], nowMs: number): void {
    // One program has different ids under two versions of Flotilla, and if Deno may not read its packages.
    const isAlike = (other: DeployedRelease): boolean =>
      other.firstDeploy === own.firstDeploy ||
      (differingFiles(own, other)?.length === 0 && isSameBuild(own, other, []));
    const different = others.filter((other) => !isAlike(other));
    const files = new Set(different.flatMap((other) => differingFiles(own, other) ?? []));
    this.#mixed =
      different.length === 0
        ? undefined
        : {
            sinceMs: this.#mixed?.sinceMs ?? nowMs,
            files: [...files].slice(0, FILES_SHOWN_MAX),
            isOneBuild: different.every((other) => takesSameCalls(own, other, [own, ...others])),
          };
  }

  report(nowMs: number): MixedReleases | undefined {
    if (this.#mixed === undefined) return undefined;
    const { sinceMs, ...rest } = this.#mixed;
    return { ...rest, forMs: Math.round(nowMs - sinceMs) };
  }
}
