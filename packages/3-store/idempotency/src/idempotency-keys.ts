import { quotedKeyRecords } from './migrations/quoted-records.js';
import { type BasicCalls, type Caller, coreOf } from '@flotilla/client/internal';
import type { Runtime } from '@flotilla/runtime';
import { digestOf } from './digests.js';
import { DirectoryCopies } from './directory-copies.js';
import { HomeGroups } from './home-group.js';
import { KeyRecords } from './key-records.js';
import { type Records, unquoted } from './quoted-key.js';
import type { RecordAccess } from './stored-record.js';

/** A server's way to the records of idempotency keys. */
export class IdempotencyKeys implements RecordAccess {
  readonly client: BasicCalls;
  readonly caller: Caller;
  readonly homes: HomeGroups;
  readonly #copies: DirectoryCopies;

  /** @param client It has all rights */
  constructor(client: BasicCalls, runtime: Runtime) {
    const { caller, services } = coreOf(client);
    this.client = client;
    this.caller = caller;
    this.homes = new HomeGroups(client, services.parts.view);
    this.#copies = new DirectoryCopies(this, runtime);
  }

  /** As `FlotillaClient.clusterId`. */
  get clusterId(): string {
    return coreOf(this.client).services.parts.view.clusterId ?? '';
  }

  /** @param owner Stands for the subject; undefined without a token */
  recordsOf(key: string, owner: string | undefined, home: number): Records {
    const named = (name: string): Records => new KeyRecords(this, this.#copies, { owner, key: digestOf(name) }, home);
    if (unquoted(key) === key) return named(key);
    return quotedKeyRecords(named(unquoted(key)), named(key));
  }
}
