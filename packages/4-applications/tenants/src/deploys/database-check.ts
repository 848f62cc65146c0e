import type { FlotillaClient } from '@flotilla/client';
import {
  type DeployRecord,
  type Examination,
  type Examiner,
  hasNewMigrations,
  isNewDeploy,
  newMigrationsOf,
  type Release,
} from '@flotilla/machine/internal';
import { headKeyOf } from '@flotilla/protocol/internal';
import { nameOfMachine } from '../format/tenant-errors.js';
import { recordIn } from '../format/tenant-record.js';
import type { DatabaseMember } from '../tenant-member.js';
import { checkAgainst, checkRenames, withoutUnusedMigrations } from './deploy-rules.js';
import { mostMigrations, someTenants, tryMigrations } from './migration-trial.js';
import { checkNotRenamed } from './renamed-database.js';

/** Compares the name and the migrations of a database with those of the cluster, and tries the new migrations. */
export class DatabaseCheck implements Examiner {
  readonly #member: DatabaseMember;
  readonly #release: Release;
  readonly #scratch: string;
  #hasPassedTrial = false;

  constructor(member: DatabaseMember, release: Release, scratch: string) {
    this.#member = member;
    this.#release = release;
    this.#scratch = scratch;
  }

  async examine(examination: Examination): Promise<void> {
    const [{ client, record, machines }, release] = [examination, this.#release];
    if (record === undefined)
      await Promise.all([this.#checkName(client), checkNotRenamed(client, this.#member, release, machines)]);
    else if (isNewDeploy(record, release)) checkRenames(record, release);
    if (hasNewMigrations(record, release)) await this.#examineMigrations(examination);
  }

  /** Its first tenants would stand among the instances of a typed machine, and hide those once it is taken back. */
  async #checkName(client: FlotillaClient): Promise<void> {
    const { database, signal } = this.#member;
    for (const key of (await client.machine(database).list({ limit: 1, signal }).page()).items) {
      const head = await client.get(headKeyOf(key, database), { signal });
      if (head !== undefined && recordIn(head.value) === undefined) throw nameOfMachine(database);
    }
  }

  /**
   * Without tenants, no migration has run, so none can conflict. The checks of schemas and triggers are only for a new
   * deploy. They must stop neither a team that goes back, nor one that upgrades Flotilla.
   */
  async #examineMigrations({ client, record, beginTrial }: Examination): Promise<void> {
    const [member, release] = [this.#member, this.#release];
    const isNew = record !== undefined && isNewDeploy(record, release);
    const tenants = await someTenants(client, member);
    if (record !== undefined && tenants.length > 0) await this.#checkAgainst(client, record);
    if (isNew) member.runner.code.checkTexts?.(newMigrationsOf(record, release));
    else if (record === undefined && tenants.length === 0)
      member.runner.code.checkTexts?.([...release.migrations.keys()]);
    if (isNew) member.runner.code.checkTriggers?.(newMigrationsOf(record, release));
    if (tenants.length === 0) return;
    if (this.#hasPassedTrial) return;
    beginTrial();
    const reverted = record?.reverted.map(({ id }) => id) ?? [];
    const deployed = isNew ? record.migrations.map(({ id }) => id) : undefined;
    await tryMigrations({ member, client, scratch: this.#scratch, reverted, deployed }, tenants);
    this.#hasPassedTrial = true;
  }

  /** A team that has gone back, and has restored its tenants, may deploy as if the bad release had never been. */
  async #checkAgainst(client: FlotillaClient, record: DeployRecord): Promise<void> {
    const differsInOrder = (order: readonly number[]): boolean =>
      this.#member.runner.code.differsInOrder?.(order) === true;
    try {
      checkAgainst(record, this.#release, differsInOrder);
    } catch (error) {
      const cleared =
        record.reverted.length > 0 && withoutUnusedMigrations(record, await mostMigrations(client, this.#member));
      if (!cleared) throw error;
      checkAgainst(cleared, this.#release, differsInOrder);
    }
  }
}
