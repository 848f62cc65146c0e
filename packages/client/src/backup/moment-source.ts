import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { type ExportPage, type GroupAtMoment, type Moment, MOMENT_KEPT_MS } from '@flotilla/protocol/internal';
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
  readonly #context: BackupContext;
  readonly #parts: GroupExportParts;
  readonly #coordinators: Coordinators;
  readonly #id: number;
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
    this.#context = context;
    this.#parts = exportPartsOf(context);
    this.#coordinators = coordinators;
    this.#id = id;
    this.#groupsLeft = groups;
  }

  /** @throws {FlotillaError} Compacted if no replica has the moment any more; Timeout */
  async *pages(group: number): AsyncGenerator<GroupPage, void, undefined> {
    const { view } = this.#parts;
    const { signal, timeoutMs } = this.#context;
    this.#groupsLeft = this.#groupsLeft.filter((each) => each.group >= group);
    const { revision, splits } = this.#groupsLeft[0] as GroupAtMoment;
    // The moment may be newer than the client's map.
    if (!view.hasGroup(group)) await view.missingGroup(group);
    const nextReplica = (): Replicas => new Replicas(this.#parts, group, { signal, timeoutMs }, { splits });
    let replica = nextReplica();
    let from: Uint8Array = new Uint8Array(0);
    for (let refusals = 0; refusals < (view.routing?.groups.get(group)?.voters.length ?? 1);) {
      this.renew();
      const page = await pageIfKept(replica, revision, from);
      if (page === undefined) {
        refusals++;
        replica = nextReplica();
        continue;
      }
      yield { revision, first: from.length === 0, pairs: page.pairs };
      if (page.next.length === 0) return;
      [from, refusals] = [page.next, 0];
    }
    throw momentLost(group, revision);
  }

  /** Progress renews the moment, and no timer does: an abandoned backup must not keep memory on the servers. */
  readonly renew = (): void => {
    const now = this.#context.runtime.now();
    if (this.#renewal !== undefined || now < this.#renewedAt + RENEW_MS) return;
    this.#renewedAt = now;
    this.#renewal = this.#coordinators.keep(this.#id, this.#groupsLeft).then(() => (this.#renewal = undefined));
  };

  async release(): Promise<void> {
    await this.#renewal;
    await this.#coordinators.keep(this.#id, []);
  }
}

/** Undefined if the replica did not keep the revision through a compaction or a split. */
async function pageIfKept(replica: Replicas, revision: number, from: Uint8Array): Promise<ExportPage | undefined> {
  try {
    const page = await replica.page(revision, from);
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
