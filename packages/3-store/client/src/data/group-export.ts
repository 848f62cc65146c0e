import { FlotillaError, isFlotillaError, toFlotillaError } from '@flotilla/errors/internal';
import {
  decodeExportPage,
  decodeReply,
  encodeExportRequest,
  encodeRelayRequest,
  type ExportPage,
  type ExportPart,
  type PartRequest,
  STORED_KEY_BYTES_MAX,
} from '@flotilla/protocol/internal';
import { type KeyspaceMove, METADATA_GROUP, offspringOf } from '@flotilla/routing/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { callTimedOut } from '../client-errors.js';
import type { ClientContext, ClusterView } from '../cluster-view/cluster-view.js';
import { attemptLimitMs, backoffMs, RETRY_BACKOFF } from '../connection/backoff.js';
import type { NodeLink } from '../connection/node-link.js';
import type { CallOptions } from './requests.js';

/** Options for `exportGroup`. */
export interface ExportOptions extends CallOptions {
  /**
   * `linearizable` (default) includes all writes that were acknowledged before the export began. `stale` reads one
   * replica's state, and works without a leader.
   */
  readonly consistency?: 'linearizable' | 'stale';
}

/** Where the data of a cluster lives. */
export interface ClusterLayout {
  /** All data groups, ascending. */
  readonly groups: readonly number[];
  /** The group of each vShard. */
  readonly vshards: readonly number[];
  /** The splits between named keyspaces. Absent if there were none. */
  readonly keyspaces?: readonly KeyspaceMove[];
}

/** A replica of a data group, with its progress. */
export interface GroupReplica {
  readonly node: number;
  readonly group: number;
  readonly revision: number;
  /** The groups that it has split off, oldest first. */
  readonly children: readonly number[];
  /** The groups whose keys it still holds, because it has not applied their splits. */
  readonly includes: readonly number[];
}

/** The one replica to read. */
type Source = Pick<GroupReplica, 'node' | 'children'>;

/** A page of a group's content. */
export interface GroupPage {
  /** The revision that all pages of an export show. */
  readonly revision: number;
  /**
   * The export starts, or restarts at a later revision because the former one was compacted. Discard all earlier
   * pages.
   */
  readonly first: boolean;
  /** Pairs of all keyspaces, in the form of a backup file. */
  readonly pairs: Uint8Array;
}

export interface GroupExportParts extends ClientContext {
  /** Called with the reason for a delay, and with undefined when a page arrives. */
  readonly waitsFor: (reason: FlotillaError | undefined) => void;
}

const FROM_START = new Uint8Array(0);

/**
 * Reads a whole group at one revision, page by page. If its replica stops answering, it continues at another, unless
 * `source` names one.
 *
 * Throws GroupNotFound, WrongOwner if the group was split meanwhile, or Timeout if a page exceeds the request timeout.
 */
export async function* exportGroup(
  parts: GroupExportParts,
  group: number,
  options: ExportOptions = {},
  source?: Source,
): AsyncGenerator<GroupPage, void, undefined> {
  if (parts.view.routing?.groups.has(group) !== true || group === METADATA_GROUP) throw noSuchGroup(group);
  const splits = (source?.children ?? offspring(parts.view, group)).length;
  const replicas = new Replicas(parts, group, options, { node: source?.node, splits });
  let revision = 0;
  let from: Uint8Array = FROM_START;
  do {
    const page = await replicas.page(revision, from);
    const first = revision === 0;
    // No replica can continue this export.
    if (page === 'compacted') [revision, from] = [0, FROM_START];
    else {
      [revision, from] = [page.revision, page.next];
      yield { revision, first, pairs: page.pairs };
    }
  } while (revision === 0 || from.length > 0);
}

/**
 * Asks each node for the progress of its replicas of these groups, and for its map. Needs no quorum.
 *
 * Throws Timeout if a node does not answer.
 */
export async function findReplicas(
  parts: GroupExportParts,
  groupsByNode: ReadonlyMap<number, readonly number[]>,
  options: CallOptions = {},
): Promise<GroupReplica[]> {
  const { view } = parts;
  const asked = [...groupsByNode].map(async ([node, groups]) => {
    const found = [];
    for (const group of groups) found.push({ node, group, ...(await progressOf(parts, node, group, options)) });
    const link = view.linkOf(node);
    if (link !== undefined) view.learn(await view.fetch(link, options.signal));
    return found;
  });
  return (await Promise.all(asked)).flat().map((replica) => {
    return { ...replica, includes: laterOffspring(view, replica.group, replica.children.length) };
  });
}

function offspring({ routing }: ClusterView, group: number): number[] {
  return routing === undefined ? [] : offspringOf(routing, group);
}

/** The groups that were split from a group after so many splits, and their descendants. */
function laterOffspring(view: ClusterView, group: number, splits: number): number[] {
  return offspring(view, group)
    .slice(splits)
    .flatMap((child) => [child, ...laterOffspring(view, child, 0)]);
}

/** Asks for an empty page. A replica refuses it with the first of its splits that the request does not know. */
async function progressOf(
  parts: GroupExportParts,
  node: number,
  group: number,
  options: CallOptions,
): Promise<Pick<GroupReplica, 'revision' | 'children'>> {
  for (const children: number[] = []; ;) {
    try {
      const replica = new Replicas(
        parts,
        group,
        { ...options, consistency: 'stale' },
        { node, splits: children.length },
      );
      const page = await replica.page(0, afterAllKeys());
      if (page !== 'compacted') return { revision: page.revision, children };
    } catch (error) {
      if (!isFlotillaError(error, 'WrongOwner') || error.details.hint === undefined) throw error;
      children.push(error.details.hint);
    }
  }
}

/** Waits until a quorum confirms a read of the group. @throws {FlotillaError} Timeout */
export async function untilReadable(parts: GroupExportParts, group: number, options: CallOptions): Promise<void> {
  try {
    await new Replicas(parts, group, options, { splits: offspring(parts.view, group).length }).page(0, afterAllKeys());
  } catch (error) {
    // The group has just been split, which took a quorum too.
    if (!isFlotillaError(error, 'WrongOwner')) throw error;
  }
}

/** A page that begins here is empty. */
function afterAllKeys(): Uint8Array {
  return new Uint8Array(STORED_KEY_BYTES_MAX).fill(0xff);
}

/** The state to read: that after so many splits, on this node or on any. */
interface Choice {
  readonly splits: number;
  readonly node?: number | undefined;
}

/** Fetches the pages of an export from the replicas of a group. */
export class Replicas {
  readonly #parts: GroupExportParts;
  readonly #group: number;
  readonly #options: ExportOptions;
  readonly #splits: number;
  readonly #node: number | undefined;
  /** The replica that answered last. */
  #link: NodeLink | undefined;

  constructor(parts: GroupExportParts, group: number, options: ExportOptions, { node, splits }: Choice) {
    this.#parts = parts;
    this.#group = group;
    this.#options = options;
    this.#splits = splits;
    this.#node = node;
  }

  /** A page, from whichever replica has it. */
  page(revision: number, from: Uint8Array, part?: ExportPart): Promise<ExportPage | 'compacted'> {
    const { runtime, settings, waitsFor } = this.#parts;
    const request = { group: this.#group, revision, from, stale: this.#isStale, splits: this.#splits, part };
    const { signal, timeoutMs: ms = settings.requestTimeoutMs } = this.#options;
    let last: FlotillaError | undefined;
    const where = this.#node === undefined ? '' : ` from node ${this.#node}`;
    const expired = (): FlotillaError => callTimedOut(`reading group ${this.#group}${where}`, ms, 'definite', last);
    return withDeadline(runtime, { ms, signal, expired }, async (inner) => {
      for (let round = 1; ; round++) {
        const link = this.#next();
        try {
          if (link !== undefined) {
            const page = await this.#ask(link, request, round, inner);
            waitsFor(undefined);
            return page;
          }
        } catch (error) {
          last = toFlotillaError(error);
          const isSplit =
            last.code === 'WrongOwner' &&
            (this.#node !== undefined || offspring(this.#parts.view, this.#group).length > this.#splits);
          if (inner.aborted || isSplit || last.code === 'PermissionDenied') throw last;
          if (last.code === 'Compacted') return 'compacted';
          waitsFor(last);
          this.#link = undefined;
          this.#parts.view.refresh();
        }
        await delay(runtime, backoffMs(runtime, RETRY_BACKOFF, round), inner);
      }
    });
  }

  get #isStale(): boolean {
    return this.#options.consistency === 'stale';
  }

  #next(): NodeLink | undefined {
    if (this.#node !== undefined) return this.#parts.view.linkOf(this.#node);
    if (this.#link?.isOpen === true) return this.#link;
    const replica = this.#parts.view.replicaLink(this.#group, this.#isStale);
    return (this.#link = replica?.isOpen === true ? replica : (this.#parts.view.relayLink() ?? replica));
  }

  async #ask(link: NodeLink, request: PartRequest, round: number, signal: AbortSignal): Promise<ExportPage> {
    const { runtime, settings } = this.#parts;
    const ms = attemptLimitMs(settings.attemptTimeoutMs, round);
    const expired = (): FlotillaError => callTimedOut(`a page from ${link.address}`, ms, 'definite');
    const plain = encodeExportRequest({ ...request, withExpiry: true });
    const body = link.relays && this.#node === undefined ? encodeRelayRequest(plain) : plain;
    const reply = await withDeadline(runtime, { ms, signal, expired }, (inner) => link.request(body, inner));
    return decodeExportPage(decodeReply(reply));
  }
}

function noSuchGroup(group: number): FlotillaError<'GroupNotFound'> {
  return new FlotillaError('GroupNotFound', { message: `there is no data group ${group}`, details: { group } });
}
