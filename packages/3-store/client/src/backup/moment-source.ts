import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  type ExportPage,
  type ExportPart,
  type GroupAtMoment,
  type Moment,
  MOMENT_KEPT_MS,
} from '@flotilla/protocol/internal';
import type { NodeAnswer } from '../admin/admin-api.js';
import { type ClusterLayout, type GroupExportParts, type GroupPage, Replicas } from '../data/group-export.js';
import { type BackupContext, type BackupSource, exportPartsOf } from './backup-source.js';
import type { Coordinators } from './coordinators.js';

/** A backup that makes progress renews its moment at this interval, in ms. That also frees the groups it has copied. */
const RENEW_MS = MOMENT_KEPT_MS / 30;

/** Reads all groups as they were at one moment, which a server finds and all servers keep. */
export class MomentSource implements BackupSource {
  readonly exactness = 'exact';
  readonly layout: ClusterLayout;
  readonly answers: readonly NodeAnswer[];
  readonly groups: ReadonlyMap<number, GroupAtMoment>;
  readonly #context: BackupContext;
  readonly #parts: GroupExportParts;
  readonly #coordinators: Coordinators;
  readonly #id: number;
  /** By group: where its last page came from. */
  readonly #replicas = new Map<number, Replicas>();
  #groupsLeft: readonly GroupAtMoment[];
  #renewedAt = -Infinity;
  #renewal: Promise<void> | undefined;

  constructor(
    context: BackupContext,
    answers: readonly NodeAnswer[],
    coordinators: Coordinators,
    { id, groups, vshards, keyspaces }: Moment,
  ) {
    this.layout = { groups: groups.map(({ group }) => group), vshards, ...(keyspaces && { keyspaces }) };
    this.answers = answers;
    this.groups = new Map(groups.map((each) => [each.group, each]));
    this.#context = context;
    this.#parts = exportPartsOf(context);
    this.#coordinators = coordinators;
    this.#id = id;
    this.#groupsLeft = groups;
  }

  async *pages(group: number): AsyncGenerator<GroupPage, void, undefined> {
    for (const earlier of this.#groupsLeft) if (earlier.group < group) this.finish(earlier.group);
    let from: Uint8Array = new Uint8Array(0);
    do {
      const { revision, pairs, next } = await this.page(group, from);
      yield { revision, first: from.length === 0, pairs };
      from = next;
    } while (from.length > 0);
  }

  /** @throws {FlotillaError} Compacted if no replica has the moment any more; Timeout */
  async page(group: number, from: Uint8Array, part?: ExportPart): Promise<ExportPage> {
    const { view } = this.#parts;
    const { signal, timeoutMs } = this.#context;
    const { revision, splits } = this.groups.get(group) as GroupAtMoment;
    // The moment may be newer than the client's map.
    if (!view.hasGroup(group)) await view.missingGroup(group);
    for (let refusals = 0; refusals < (view.routing?.groups.get(group)?.voters.length ?? 1); refusals++) {
      this.renew();
      const replica = this.#replicas.get(group) ?? new Replicas(this.#parts, group, { signal, timeoutMs }, { splits });
      this.#replicas.set(group, replica);
      const page = await pageIfKept(replica.page(revision, from, part));
      if (page !== undefined) return page;
      if (this.#replicas.get(group) === replica) this.#replicas.delete(group);
    }
    throw momentLost(group, revision);
  }

  /** The next renewal frees the group. */
  finish(group: number): void {
    this.#groupsLeft = this.#groupsLeft.filter((each) => each.group !== group);
  }

  /** Progress renews the moment, and no timer does: an abandoned backup must not keep memory on the servers. */
  readonly renew = (): void => {
    const now = this.#context.runtime.now();
    if (this.#renewal !== undefined || now < this.#renewedAt + RENEW_MS) return;
    this.#renewedAt = now;
    this.#renewal = this.#coordinators.keep(this.#id, this.#groupsLeft).then(() => (this.#renewal = undefined));
  };

  async release(): Promise<void> {
    // A read that is still in flight may renew the moment once more.
    this.#groupsLeft = [];
    await this.#renewal;
    await this.#coordinators.keep(this.#id, []);
  }
}

/** Undefined if the replica did not keep the revision through a compaction or a split. */
async function pageIfKept(asked: Promise<ExportPage | 'compacted'>): Promise<ExportPage | undefined> {
  try {
    const page = await asked;
    return page === 'compacted' ? undefined : page;
  } catch (error) {
    if (isFlotillaError(error, 'WrongOwner')) return undefined;
    throw error;
  }
}

export function momentLost(group: number, revision: number): FlotillaError<'Compacted'> {
  return new FlotillaError('Compacted', {
    message: `no replica of group ${group} has the moment of the backup any more`,
    details: { revision, compactRevision: revision + 1 },
  });
}
