import { backoffMs } from '@flotilla/runtime/internal';
import { cordonsMax, countedServers } from '../members/cordons.js';
import type { CordonReason, MetadataState } from '../metadata/metadata-state.js';
import type { NodeLoad } from './node-load.js';

/** A disk is slow if its writes take at least this long (ms), and `SLOWER` times as long as those of the others. */
const WRITE_MS_MIN = 100;
/** A server freezes again and again if it did so this often lately, and `SLOWER` times as often as the others. */
const FREEZES_MIN = 3;
const SLOWER = 5;
/** A disk must be slow at every sweep for this long, so that one burst moves no leader (ms). */
const SLOW_FOR_MS = 20_000;
/** How long a cordoned server must be well again. It doubles each time that the server is cordoned. */
const RECOVERY = { firstMs: 60_000, maxMs: 3_600_000 };

/** The cordon that a node should have; no reason: none. */
export interface CordonChange {
  readonly node: number;
  readonly reason: CordonReason | undefined;
}

interface ServerRecord {
  /** Since when every sweep has found the server slow, or every sweep has found it well. */
  sinceMs: number;
  fault: CordonReason | undefined;
  cordons: number;
}

/**
 * Decides which servers are too slow to lead: every write of a group waits for its leader's disk and process. A server
 * is judged against the others, and at most a minority of the running servers is cordoned, the operator's included.
 */
export class SlowServers {
  readonly #records = new Map<number, ServerRecord>();

  /** Takes the answers of a sweep, and returns the next change. Each change of group 0 causes another sweep. */
  judge(state: MetadataState, answers: readonly NodeLoad[], nowMs: number): CordonChange | undefined {
    const { cordons } = state;
    const servers = countedServers(state, (id) => answers.some(({ node }) => node === id));
    const loads = answers.filter(({ node }) => servers.includes(node));
    const judged = loads.map((load) => ({ node: load.node, record: this.#update(load, loads, nowMs) }));
    const running = loads.filter(({ node }) => cordons.has(node)).length;
    const all = servers.filter((node) => cordons.has(node)).length;
    // A frozen server may miss a sweep. That must not lift a cordon, so only new ones go by the servers that answered.
    const isTooMany = all > cordonsMax(servers.length);
    const hasRoom = all < cordonsMax(servers.length) && running < cordonsMax(loads.length);
    for (const { node, record } of judged) {
      const cordon = cordons.get(node);
      if (cordon === undefined || cordon === 'operator') continue;
      const isWell = record.fault === undefined && nowMs - record.sinceMs >= backoffMs(RECOVERY, record.cordons);
      if (isWell || isTooMany) return { node, reason: undefined };
    }
    const slow = judged.find(({ node, record: { fault, sinceMs } }) => {
      const isLasting = fault === 'freezes' || (fault === 'slow-disk' && nowMs - sinceMs >= SLOW_FOR_MS);
      return isLasting && !cordons.has(node);
    });
    if (slow === undefined || !hasRoom) return undefined;
    slow.record.cordons++;
    return { node: slow.node, reason: slow.record.fault };
  }

  #update(load: NodeLoad, loads: readonly NodeLoad[], nowMs: number): ServerRecord {
    const fault = faultOf(
      load,
      loads.filter((other) => other !== load),
    );
    const record = this.#records.get(load.node) ?? { sinceMs: nowMs, fault, cordons: 0 };
    this.#records.set(load.node, record);
    if (record.fault !== fault) Object.assign(record, { sinceMs: nowMs, fault });
    if (fault === undefined && nowMs - record.sinceMs > 2 * RECOVERY.maxMs) record.cordons = 0;
    return record;
  }
}

function faultOf({ writeMs = 0, freezes = 0 }: NodeLoad, others: readonly NodeLoad[]): CordonReason | undefined {
  const isWorse = (own: number, least: number, theirs: readonly number[]): boolean =>
    own >= least && theirs.length > 0 && own >= SLOWER * medianOf(theirs);
  if (
    isWorse(
      freezes,
      FREEZES_MIN,
      others.map((other) => other.freezes ?? 0),
    )
  )
    return 'freezes';
  return isWorse(
    writeMs,
    WRITE_MS_MIN,
    others.flatMap((other) => other.writeMs ?? []),
  )
    ? 'slow-disk'
    : undefined;
}

/** The lower of two middle values, so that one other slow server does not hide this one. */
function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}
