import { equals } from '@flotilla/bytes';
import type { Prng } from '@flotilla/runtime/virtual';
import { SECTOR_BYTES } from '@flotilla/storage/internal';
import type { MemoryFiles } from '@flotilla/storage/memory';

/**
 * A change to the files of a replica that the replica did not make. Plain data, so that it can be named and repeated.
 */
export type Damage =
  /** Combines one byte with `mask` by exclusive or. */
  | { readonly kind: 'flip'; readonly path: string; readonly at: number; readonly mask: number }
  /** Sets one byte. */
  | { readonly kind: 'set'; readonly path: string; readonly at: number; readonly value: number }
  /** Swaps two sectors, as two misdirected writes do. */
  | { readonly kind: 'swap'; readonly path: string; readonly at: number; readonly other: string; readonly from: number }
  /** Copies a sector over another one, as a misdirected write does. */
  | {
      readonly kind: 'misdirect';
      readonly path: string;
      readonly at: number;
      readonly other: string;
      readonly from: number;
    }
  /** Swaps the contents of two files. */
  | { readonly kind: 'exchange'; readonly path: string; readonly other: string }
  | { readonly kind: 'truncate'; readonly path: string; readonly at: number }
  /** Appends bytes. */
  | { readonly kind: 'extend'; readonly path: string; readonly value: number }
  | { readonly kind: 'delete'; readonly path: string }
  /** Restores an earlier version of the file. */
  | { readonly kind: 'stale'; readonly path: string; readonly version: number };

/** Earlier contents of files, by path, oldest first. */
export type FileHistory = ReadonlyMap<string, readonly Uint8Array[]>;

/** Applies a damage. Resolves with false if it would change nothing. */
export async function applyDamage(files: MemoryFiles, damage: Damage, history: FileHistory): Promise<boolean> {
  const bytes = files.peek(damage.path);
  if (bytes === undefined) return false;
  switch (damage.kind) {
    case 'flip':
    case 'set': {
      const before = bytes[damage.at];
      if (before === undefined) return false;
      const after = damage.kind === 'flip' ? before ^ damage.mask : damage.value;
      files.tamper(damage.path, damage.at, Uint8Array.of(after));
      return after !== before;
    }
    case 'swap':
    case 'misdirect':
      return moveSector(files, damage);
    case 'exchange': {
      const other = files.peek(damage.other);
      if (other === undefined || equals(bytes, other)) return false;
      await replaceFile(files, damage.path, other);
      await replaceFile(files, damage.other, bytes);
      return true;
    }
    case 'truncate':
      await replaceFile(files, damage.path, bytes.slice(0, damage.at));
      return damage.at < bytes.length;
    case 'extend':
      files.tamper(damage.path, bytes.length, new Uint8Array(SECTOR_BYTES).fill(damage.value));
      return true;
    case 'delete':
      await replaceFile(files, damage.path, undefined);
      return true;
    case 'stale': {
      const version = history.get(damage.path)?.[damage.version];
      if (version === undefined || equals(version, bytes)) return false;
      await replaceFile(files, damage.path, version);
      return true;
    }
  }
}

/** Swaps and misdirected writes of sectors, within a file and sometimes between files. */
export function sectorDamages(files: MemoryFiles, count: number, prng: Prng): Damage[] {
  const places = files.paths().flatMap((path) =>
    Array.from({ length: Math.floor((files.peek(path)?.length ?? 0) / SECTOR_BYTES) }, (_, sector) => ({
      path,
      at: sector * SECTOR_BYTES,
    })),
  );
  if (places.length < 2) return [];
  return Array.from({ length: count }, (_, number): Damage => {
    const { path, at } = prng.pick(places);
    const near = places.filter((place) => place.path === path);
    const from = prng.pick(number % 3 === 0 ? places : near);
    return { kind: number % 2 === 0 ? 'swap' : 'misdirect', path, at, other: from.path, from: from.at };
  });
}

/**
 * Damages to whole files: each file is deleted, emptied, truncated, extended, swapped with its neighbours, and replaced
 * by each of its earlier versions.
 */
export function fileDamages(files: MemoryFiles, history: FileHistory): Damage[] {
  const paths = files.paths();
  return paths.flatMap((path): Damage[] => {
    const length = files.peek(path)?.length ?? 0;
    const cuts = [0, 1, 511, 512, 1024, Math.floor(length / 2), length - 512, length - 1];
    return [
      { kind: 'delete', path },
      ...cuts.filter((at) => at >= 0 && at < length).map((at): Damage => ({ kind: 'truncate', path, at })),
      { kind: 'extend', path, value: 0 },
      { kind: 'extend', path, value: 0xa5 },
      ...paths.filter((other) => other > path).map((other): Damage => ({ kind: 'exchange', path, other })),
      ...(history.get(path) ?? []).map((_, version): Damage => ({ kind: 'stale', path, version })),
    ];
  });
}

/** The fields that follow the kind and the path in the name of a damage. */
const FIELDS: Readonly<Record<Damage['kind'], readonly string[]>> = {
  flip: ['at', 'mask'],
  set: ['at', 'value'],
  swap: ['at', 'other', 'from'],
  misdirect: ['at', 'other', 'from'],
  exchange: ['other'],
  truncate: ['at'],
  extend: ['value'],
  delete: [],
  stale: ['version'],
};

/** The name of a damage on the command line, such as `flip:log-0/segment-000001:512:4`. */
export function nameOfDamage(damage: Damage): string {
  const values: Readonly<Record<string, string | number>> = damage;
  return [damage.kind, damage.path, ...FIELDS[damage.kind].map((field) => values[field])].join(':');
}

/** The damage with this name. @throws {RangeError} if the name is invalid */
export function damageNamed(name: string): Damage {
  const [kind, path, ...values] = name.split(':');
  const fields = Object.entries(FIELDS).find(([known]) => known === kind)?.[1];
  if (path === undefined || fields?.length !== values.length) throw new RangeError(`unknown damage '${name}'`);
  const entries = fields.map((field, at) => [field, field === 'other' ? values[at] : Number(values[at])] as const);
  return { kind, path, ...Object.fromEntries(entries) } as Damage;
}

function moveSector(files: MemoryFiles, damage: Damage & { readonly kind: 'swap' | 'misdirect' }): boolean {
  const target = files.peek(damage.path)?.subarray(damage.at, damage.at + SECTOR_BYTES);
  const source = files.peek(damage.other)?.subarray(damage.from, damage.from + SECTOR_BYTES);
  if (target === undefined || source === undefined || target.length < SECTOR_BYTES || source.length < SECTOR_BYTES)
    return false;
  if (equals(target, source)) return false;
  files.tamper(damage.path, damage.at, source);
  if (damage.kind === 'swap') files.tamper(damage.other, damage.from, target);
  return true;
}

/** Replaces a file durably. `undefined` deletes it. */
async function replaceFile(files: MemoryFiles, path: string, bytes: Uint8Array | undefined): Promise<void> {
  await files.remove(path);
  await files.syncFolder(path.slice(0, path.lastIndexOf('/')));
  if (bytes !== undefined) files.tamper(path, 0, bytes);
}
