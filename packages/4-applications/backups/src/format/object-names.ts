// The layout of a store is CLUSTER/SERIES/index/INDEX, CLUSTER/SERIES/packs/PACK and CLUSTER/restored-from-CLUSTER.
// Nothing is overwritten, and a name that does not fit these patterns is never read or deleted.
// See docs/internals/backups.md.
import { toHex } from '@flotilla/bytes/internal';
import type { Runtime } from '@flotilla/runtime';

/** The id of a cluster. It gets a suffix once a copy of the cluster's disks writes into the same store. */
export const CLUSTER_FOLDER: RegExp = /^[0-9a-f]{32}(-[0-9a-f]{8})?$/;
/** An object with this and the folder of a predecessor as its name tells readers where a cluster comes from. */
export const RESTORED_FROM = 'restored-from-';
export const PACK_NAME: RegExp = /^\d{10}-[0-9a-f]{16}\.pack$/;
const NUMBERED = /^(\d{10})-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z-([0-9a-f]{16})(?:\.(.+))?$/;

/**
 * A `point` can be restored. An `incomplete` point lacks a tenant of which no member had a good copy. A `partial` index
 * only saves the progress of a run.
 */
export type IndexKind = (typeof INDEX_KINDS)[number];
const INDEX_KINDS = ['point', 'incomplete', 'partial'] as const;

export interface SeriesName {
  readonly name: string;
  /** Counts the indexes of a cluster, so that their order does not depend on a clock. A series has its first one's. */
  readonly number: number;
  /** In ms since 1970. */
  readonly timeMs: number;
  /** Random. */
  readonly token: string;
}

export interface IndexName extends SeriesName {
  readonly kind: IndexKind;
}

export function randomToken(runtime: Runtime): string {
  return toHex(runtime.randomBytes(8));
}

export function seriesName({ number, timeMs, token }: Omit<SeriesName, 'name'>): SeriesName {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:.]/g, '');
  return { name: `${padded(number)}-${time}-${token}`, number, timeMs, token };
}

export function indexName({ kind, ...parts }: Omit<IndexName, 'name'>): IndexName {
  return { ...parts, kind, name: `${seriesName(parts).name}.${kind}` };
}

export function packName(number: number, token: string): string {
  return `${padded(number)}-${token}.pack`;
}

export function packNumberOf(name: string): number {
  return Number.parseInt(name, 10);
}

export function parseSeriesName(name: string): SeriesName | undefined {
  const parsed = parse(name);
  return parsed?.ending === undefined ? parsed?.parts : undefined;
}

export function parseIndexName(name: string): IndexName | undefined {
  const parsed = parse(name);
  const kind = INDEX_KINDS.find((each) => each === parsed?.ending);
  return parsed && kind && { ...parsed.parts, kind };
}

/** Oldest first. */
export function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : Number(one.name > other.name);
}

function parse(name: string): { parts: SeriesName; ending: string | undefined } | undefined {
  const [, number, year, month, day, hour, minute, second, ms, token, ending] = NUMBERED.exec(name) ?? [];
  const timeMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}.${ms}Z`);
  if (token === undefined || Number.isNaN(timeMs)) return undefined;
  return { parts: { name, number: Number(number), timeMs, token }, ending };
}

function padded(number: number): string {
  return String(number).padStart(10, '0');
}
