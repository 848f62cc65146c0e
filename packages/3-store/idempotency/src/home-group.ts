import {
  type BasicCalls,
  type ClientCore,
  type ClusterView,
  type KeySelector,
  rangeOf,
  requireNotDropped,
} from '@flotilla/client/internal';
import { DIRECTORY_KEYSPACE, groupOfKeyspace, vshardOfRange } from '@flotilla/protocol/internal';

const DIRECTORY_GROUP = groupOfKeyspace(DIRECTORY_KEYSPACE) as number;

/** Finds the home of a record: a group that its request needs anyway. */
export class HomeGroups {
  readonly #client: BasicCalls;
  readonly #view: ClusterView;

  constructor(client: BasicCalls, view: ClusterView) {
    this.#client = client;
    this.#view = view;
  }

  /** The group of some keys; group 1 if they lie in all groups. */
  ofKeys(keyspace: number, keys: KeySelector): number {
    return this.ofVShard(keyspace, vshardOfRange(rangeOf(keys)));
  }

  /** @param vshard Counts only in the keyspace that is spread over all groups */
  ofVShard(keyspace: number, vshard: number | undefined): number {
    const pinned = this.#view.groupOfKeyspace(keyspace);
    return pinned ?? (vshard === undefined ? undefined : this.#view.groupOf(vshard)) ?? DIRECTORY_GROUP;
  }

  /**
   * The group in which a write to these keys is applied; group 1, whose directory it needs, if its keyspace is missing.
   *
   * @param db The keyspace, with the rights of the visitor
   */
  ofWrite(db: ClientCore, keys: KeySelector): Promise<number> {
    return db.run({
      name: 'finding the keyspace',
      options: {},
      ifMissing: () => DIRECTORY_GROUP,
      send: async ({ keyspace = 0 }: { readonly keyspace?: number }) => {
        // A recorded session cannot follow its command to a new keyspace of the same name, so a drop must show now.
        if (typeof db.scope.keyspace === 'string') await requireNotDropped(this.#client, keyspace);
        return this.ofKeys(keyspace, keys);
      },
    });
  }
}
