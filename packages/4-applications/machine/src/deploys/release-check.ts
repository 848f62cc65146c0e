import { compare, type FlotillaClient, missing, op } from '@flotilla/client';
import { peersOf } from '@flotilla/cluster/internal';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { invalidConfig, shutdown, toFlotillaError } from '@flotilla/errors/internal';
import {
  DEFAULT_MACHINE,
  DIRECTORY_KEYSPACE,
  ROLLOUT_KEY,
  shownReleaseId,
  standingIn,
} from '@flotilla/protocol/internal';
import { backoffMs, delay } from '@flotilla/runtime/internal';
import type { ClientSource, DeployedMachine } from './deploy-member.js';
import { baseOf, type DeployRecord, firstDeployOf, isNewDeploy, revertedTo, withDeploy } from './deploy-record.js';
import type { JointVerdict } from './joint-verdict.js';
import type { KnownCalls } from './known-calls.js';
import type { Release } from './release.js';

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

/** What the check of a release knows, if this member has not passed with it before. */
export interface Examination {
  readonly client: FlotillaClient;
  /** Undefined for a machine's first deploy. */
  readonly record: DeployRecord | undefined;
  /** The names of all machines of the program. */
  readonly machines: readonly string[];
  /** Says that the member now runs new migrations on copies. */
  readonly beginTrial: () => void;
}

/** The checks for one kind of machine. */
export interface Examiner {
  /** Rejects with InvalidConfig if the release must not serve. */
  examine(examination: Examination): Promise<void>;
  /** What the record keeps for later examinations. */
  readonly recorded?: Pick<DeployRecord, 'commands'>;
}

/** Decides once after each start whether this member may serve with its release. A bad release stops here. */
export class ReleaseCheck {
  state: ReleaseState = { kind: 'checking' };
  /** Whether the cluster is known to have run this machine. Otherwise it may be a renamed one. */
  hasFoundRecord = false;
  readonly #member: DeployedMachine;
  readonly #release: Release;
  readonly #known: KnownCalls;

  constructor(member: DeployedMachine, release: Release, known: KnownCalls) {
    this.#known = known;
    this.#member = member;
    this.#release = release;
  }

  /** Rejects with InvalidConfig if the release is refused, and with Shutdown. */
  async run(clientOf: ClientSource, examiner: Examiner, joint: JointVerdict): Promise<void> {
    const { runtime, signal } = this.#member;
    let failure: FlotillaError | undefined;
    for (let attempt = 1; !signal.aborted && failure === undefined; attempt++) {
      try {
        if (await this.#attempt(await clientOf({ signal }), examiner, joint)) return;
      } catch (thrown) {
        if (isFlotillaError(thrown, 'InvalidConfig')) {
          failure = thrown === joint.refusal ? thrown : refusal(thrown, this.#member.machine);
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
  async #attempt(client: FlotillaClient, examiner: Examiner, joint: JointVerdict): Promise<boolean> {
    const [{ node, signal, machine, recordKeys, rollout }, release] = [this.#member, this.#release];
    const key = recordKeys.deploys;
    const call = { keyspace: DIRECTORY_KEYSPACE, signal };
    const read = (consistency: 'linearizable' | 'stale'): Promise<(Stored | undefined)[]> =>
      Promise.all([key, ROLLOUT_KEY].map((each) => client.get(each, { ...call, timeoutMs: READ_MS, consistency })));
    const [stored, storedRollout] = await read('linearizable').catch(async (error: unknown) => {
      // Any replica can tell that this is only a restart, which must not wait for a majority of their group.
      const last = await read('stale');
      this.hasFoundRecord ||= last[0] !== undefined;
      if (last[0]?.json<DeployRecord>().members[node.nodeId]?.release !== release.id) throw error;
      // That replica may lag, so the other members are asked too.
      await this.#member.exchangeRollout();
      return last;
    });
    this.hasFoundRecord ||= stored !== undefined;
    rollout.adopt(storedRollout?.text(), true);
    this.#known.start(client);
    let record = stored?.json<DeployRecord>();
    // A restart is not a deploy, even if other members have a later release by now.
    if (record?.members[node.nodeId]?.release !== release.id) {
      const beginTrial = (): void => void (this.state = { kind: 'trying' });
      await examiner.examine({ client, record, machines: joint.machines, beginTrial });
      await joint.pass(machine);
      const members =
        peersOf(node)
          ?.all()
          .map(({ id }) => id) ?? [];
      const before = record?.members[node.nodeId];
      const wasWithdrawn =
        before !== undefined &&
        standingIn(rollout.record, { id: shownReleaseId(before.release), name: before.name }) === 'withdrawn';
      const next = {
        ...withDeploy(record, release, { member: node.nodeId, members, wasWithdrawn }),
        ...examiner.recorded,
      };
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
    // An unchanged release does not wait for the other machines.
    void joint.pass(machine);
    const revertsTo = revertedTo(record, firstDeployOf(record, release) ?? 0);
    this.state = { kind: 'accepted', deploy: record.members[node.nodeId]?.deploy ?? 0, record, revertsTo };
    return true;
  }
}

function isUnchanged(key: string, stored: Stored | undefined): ReturnType<typeof missing> {
  return stored === undefined ? missing(key) : compare(key, 'version', '=', stored.version);
}

function refusal(cause: FlotillaError<'InvalidConfig'>, machine: string): FlotillaError {
  const { key, reason } = cause.details;
  const option = machine === DEFAULT_MACHINE || key === 'machines' ? key : `machines.${machine}.${key}`;
  return invalidConfig(option, `${reason}. This member stays unready, and has changed no data`, { cause });
}
