// What happens in a run with tenants while the power may be cut.
import type { ModelWrite } from './model-runner.js';

/** What a scene can do. */
export interface Stage {
  /** Resolves when the command has ended, in whatever way. */
  write(key: string, write: Omit<ModelWrite, 'id'>): Promise<void>;
  remove(key: string): Promise<void>;
  /** Cuts a follower off until the result is called. */
  isolateFollower(): () => void;
  /** From now on the steps count, and the power may be cut. */
  begin(): void;
}

export interface TenantScene {
  /** A group gets a checkpoint after this many entries. */
  readonly checkpointEntries: number;
  play(stage: Stage): Promise<void>;
}

/** Its commands are not checked, since a removal drops them. */
export const REMOVED_TENANT = 'removed';

const small = (pages: number): Omit<ModelWrite, 'id'> => ({ pages, changedPages: 1 });
/** It has a second file, and takes several chunks of a snapshot. */
const BIG = { pages: 140, changedPages: 1 };

async function inTurn(count: number, step: (at: number) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < count; at++) await step(at);
}

/** A follower that has missed the log gets files that change while they are read, and half of a large change. */
const SNAPSHOT: TenantScene = {
  checkpointEntries: 8,
  async play(stage) {
    await Promise.all([stage.write('a', small(3)), stage.write(REMOVED_TENANT, small(2))]);
    const rejoin = stage.isolateFollower();
    await stage.remove(REMOVED_TENANT);
    await inTurn(24, (at) => stage.write(at % 2 === 0 ? 'big' : 'z', at % 2 === 0 ? BIG : small(9)));
    rejoin();
    stage.begin();
    await inTurn(12, () => Promise.all([stage.write('z', { pages: 9, changedPages: 8 }), stage.write('big', BIG)]));
  },
};

export const TENANT_SCENES: Readonly<
  Record<'change' | 'large-change' | 'checkpoint' | 'snapshot' | 'snapshot-source', TenantScene>
> = {
  /** Tenants are made, grow, shrink, and are removed and made again. */
  change: {
    checkpointEntries: 1_000,
    async play(stage) {
      await stage.write('a', small(3));
      stage.begin();
      await Promise.all([stage.write('a', small(4)), stage.write(REMOVED_TENANT, small(2))]);
      await Promise.all([stage.write('a', small(2)), stage.remove(REMOVED_TENANT)]);
      await Promise.all([stage.write('a', small(3)), stage.write(REMOVED_TENANT, small(1))]);
    },
  },
  /** Its end brings a checkpoint, which removes its file. Another tenant goes on meanwhile. */
  'large-change': {
    checkpointEntries: 1_000,
    async play(stage) {
      await Promise.all([stage.write('a', small(3)), stage.write('b', small(2))]);
      stage.begin();
      await Promise.all([stage.write('a', { pages: 8, changedPages: 7 }), inTurn(2, () => stage.write('b', small(2)))]);
      await stage.write('a', small(8));
    },
  },
  /** Commands go on while it syncs. */
  checkpoint: {
    checkpointEntries: 5,
    async play(stage) {
      await Promise.all([stage.write('a', small(3)), stage.write('big', BIG)]);
      stage.begin();
      await Promise.all([
        inTurn(3, () => stage.write('a', small(3))),
        inTurn(2, () => stage.write('big', BIG)),
        stage.write('b', small(1)),
      ]);
    },
  },
  /** Only the steps of the follower count. */
  snapshot: SNAPSHOT,
  /** The steps of the other two count. */
  'snapshot-source': SNAPSHOT,
};
