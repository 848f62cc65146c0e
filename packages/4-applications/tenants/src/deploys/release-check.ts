import { compare, type FlotillaClient, missing, op } from '@flotilla/client';
import { peersOf } from '@flotilla/cluster/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidConfig, shutdown, toFlotillaError } from '@flotilla/errors/internal';
import {
  DEFAULT_MACHINE,
  DEPLOY_RECORD_PREFIX,
  DIRECTORY_KEYSPACE,
  headKeyOf,
  ROLLOUT_KEY,
} from '@flotilla/protocol/internal';
import { backoffMs, delay } from '@flotilla/runtime/internal';
import { nameOfMachine } from '../format/tenant-errors.js';
import { recordIn } from '../format/tenant-record.js';
import type { DatabaseMember } from '../tenant-member.js';
import {
  baseOf,
  type DeployRecord,
  hasNewMigrations,
  isNewDeploy,
  newMigrationsOf,
  firstDeployOf,
  revertedTo,
  withDeploy,
} from './deploy-record.js';
import { checkAgainst, checkRenames, withoutUnusedMigrations } from './deploy-rules.js';
import type { JointVerdict } from './joint-verdict.js';
import type { KnownCalls } from './known-calls.js';
import { mostMigrations, someTenants, tryMigrations } from './migration-trial.js';
import type { Release } from './release.js';
import { checkNotRenamed } from './renamed-database.js';

/** The pauses between the attempts of a check, while the cluster does not answer (ms). */
const PAUSES = { firstMs: 20, maxMs: 1_000 };
/** The time for one read of the record (ms). */
const READ_MS = 3_000;

type Stored = NonNullable<Awaited<ReturnType<FlotillaClient['get']>>>;

/** Where the release of this member stands. While it is `trying`, it runs new migrations on copies. */
export type ReleaseState =
  | { readonly kind: 'checking' | 'trying'; readonly obstacle?: string }
  | {
      readonly kind: 'accepted';
      readonly deploy: number;
      readonly record: DeployRecord | undefined;
      readonly revertsTo?: number | undefined;
    }
  | { readonly kind: 'refused'; readonly error: FlotillaError };

/** Resolves to a client of the member's own cluster, once its node is ready. */
export type ClientSource = (wait: { readonly signal: AbortSignal }) => Promise<FlotillaClient>;

/** Decides once after each start whether this member may serve with its release. A bad release stops here. */
export class ReleaseCheck {
  state: ReleaseState = { kind: 'checking' };
  readonly #member: DatabaseMember;
  readonly #release: Release;
  readonly #known: KnownCalls;
  readonly #scratch: string;
  #hasPassedTrial = false;

  constructor(member: DatabaseMember, release: Release, known: KnownCalls, scratch: string) {
    this.#known = known;
    this.#member = member;
    this.#release = release;
    this.#scratch = scratch;
  }

  /** Rejects with InvalidConfig if the release is refused, and with Shutdown. */
  async run(clientOf: ClientSource, joint: JointVerdict): Promise<void> {
    const { runtime, signal } = this.#member;
    let failure: FlotillaError | undefined;
    for (let attempt = 1; !signal.aborted && failure === undefined; attempt++) {
      try {
        if (await this.#attempt(await clientOf({ signal }), joint)) return;
      } catch (thrown) {
        if (isFlotillaError(thrown, 'InvalidConfig')) {
          failure = thrown === joint.refusal ? thrown : refusal(thrown, this.#member.database);
          this.state = { kind: 'refused', error: failure };
        } else {
          this.state = { kind: 'checking', obstacle: toFlotillaError(thrown).message };
          await Promise.allSettled([delay(runtime, backoffMs(PAUSES, attempt), signal)]);
        }
      }
    }
    failure ??= shutdown('this member has stopped before it was ready', { outcome: 'definite' });
    joint.refuse(failure);
    throw failure;
  }

  /** Resolves to false if another member or an operator has changed a record meanwhile. */
  async #attempt(client: FlotillaClient, joint: JointVerdict): Promise<boolean> {
    const [{ node, signal, database, rollout }, release] = [this.#member, this.#release];
    const key = DEPLOY_RECORD_PREFIX + database;
    const call = { keyspace: DIRECTORY_KEYSPACE, signal };
    const read = (consistency: 'linearizable' | 'stale'): Promise<(Stored | undefined)[]> =>
      Promise.all([key, ROLLOUT_KEY].map((each) => client.get(each, { ...call, timeoutMs: READ_MS, consistency })));
    const [stored, storedRollout] = await read('linearizable').catch(async (error: unknown) => {
      // Any replica can tell that this is only a restart, which must not wait for a majority of their group.
      const last = await read('stale');
      if (last[0]?.json<DeployRecord>().members[node.nodeId]?.release !== release.id) throw error;
      // That replica may lag, so the other members are asked too.
      await this.#member.exchangeRollout();
      return last;
    });
    rollout.adopt(storedRollout?.text(), true);
    this.#known.start(client);
    let record = stored?.json<DeployRecord>();
    // A restart is not a deploy, even if other members have a later release by now.
    if (record?.members[node.nodeId]?.release !== release.id) {
      if (record === undefined)
        await Promise.all([this.#checkName(client), checkNotRenamed(client, this.#member, release, joint.databases)]);
      else if (isNewDeploy(record, release)) checkRenames(record, release);
      if (hasNewMigrations(record, release)) await this.#examine(client, record);
      await joint.pass(database);
      const members =
        peersOf(node)
          ?.all()
          .map(({ id }) => id) ?? [];
      const next = withDeploy(record, release, { member: node.nodeId, members });
      // A commit that reverts keeps the names of the release before it, so that its pages cannot pass them as new.
      if (record !== undefined && isNewDeploy(record, release) && revertedTo(next, next.deploy) === undefined)
        await this.#known.forgetBetween(client, [baseOf(record), next.deploy]);
      record = next;
      const { succeeded } = await client
        .txn()
        .if(isUnchanged(key, stored), isUnchanged(ROLLOUT_KEY, storedRollout))
        .do(op.put(key, JSON.stringify(record)))
        .commit(call);
      if (!succeeded) return false;
    }
    // An unchanged release does not wait for the other databases.
    void joint.pass(database);
    const revertsTo = revertedTo(record, firstDeployOf(record, release) ?? 0);
    this.state = { kind: 'accepted', deploy: record.members[node.nodeId]?.deploy ?? 0, record, revertsTo };
    return true;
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
  async #examine(client: FlotillaClient, record: DeployRecord | undefined): Promise<void> {
    const [member, release] = [this.#member, this.#release];
    const isNew = record !== undefined && isNewDeploy(record, release);
    const tenants = await someTenants(client, member);
    if (record !== undefined && tenants.length > 0) await this.#checkAgainst(client, record);
    if (isNew) member.runner.code.checkTriggers?.(newMigrationsOf(record, release));
    if (tenants.length === 0) return;
    if (this.#hasPassedTrial) return;
    this.state = { kind: 'trying' };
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

function isUnchanged(key: string, stored: Stored | undefined): ReturnType<typeof missing> {
  return stored === undefined ? missing(key) : compare(key, 'version', '=', stored.version);
}

function refusal(cause: FlotillaError<'InvalidConfig'>, database: string): FlotillaError {
  const { key, reason } = cause.details;
  const option = database === DEFAULT_MACHINE || key === 'machines' ? key : `machines.${database}.${key}`;
  return invalidConfig(option, `${reason}. This member stays unready, and has changed no tenant`, { cause });
}
