import { type BasicCalls, type Caller, coreOf } from '@flotilla/client/internal';
import { FeatureLevel } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import { ClusterLevel } from './cluster-level.js';
import { digestOf } from './digests.js';
import { DirectoryCopies } from './directory-copies.js';
import { HomeGroups } from './home-group.js';
import { KeyRecords } from './key-records.js';
import { quotedKeyRecords, type Records, unquoted } from './quoted-key.js';
import type { RecordAccess } from './stored-record.js';

/** A server's way to the records of idempotency keys. */
export class IdempotencyKeys implements RecordAccess {
  readonly client: BasicCalls;
  readonly caller: Caller;
  readonly homes: HomeGroups;
  readonly level: ClusterLevel;
  readonly #copies: DirectoryCopies;

  /** @param client It has all rights */
  constructor(client: BasicCalls, runtime: Runtime) {
    const { caller, services } = coreOf(client);
    this.client = client;
    this.caller = caller;
    this.homes = new HomeGroups(client, services.parts.view);
    this.level = new ClusterLevel(client);
    this.#copies = new DirectoryCopies(this, this.level, runtime);
  }

  /** As `FlotillaClient.clusterId`. */
  get clusterId(): string {
    return coreOf(this.client).services.parts.view.clusterId ?? '';
  }

  /** @param owner Stands for the subject; undefined without a token */
  async recordsOf(key: string, owner: string | undefined, home: number): Promise<Records> {
    const named = (name: string): Records => new KeyRecords(this, this.#copies, { owner, key: digestOf(name) }, home);
    if (unquoted(key) === key) return named(key);
    const isMixed = !(await this.level.isAtLeast(FeatureLevel.quotedIdempotencyKeys));
    return quotedKeyRecords(named(unquoted(key)), named(key), isMixed);
  }
}
