import type { Prng } from '@flotilla/runtime/virtual';
import { SECTOR_BYTES } from '@flotilla/storage/internal';
import type { FilesCall, Survival } from '@flotilla/storage/memory';
import type { OverwrittenRange, SimulatedDisk } from '../world/simulated-disk.js';
import type { SimulatedNode } from '../world/simulated-node.js';
import type { DamagedBytes } from './active/damaged-disks.js';
import { isUpAndNotPaused, lasting, type ComputerFault, computerFault, mayLoseData } from './define-fault.js';
import type { Fault } from './fault.js';
import type { Injection } from './injection.js';

/**
 * Faults that damage a disk. The process restarts when the action ends, and the damage must then be detected or
 * harmless.
 */
export const CORRUPTION_FAULTS: readonly Fault[] = [
  corruption('bit-flip', (fault, node) => tamper(fault, node, flipBit(node.disk, fault.prng('flip')))),
  // Reverts a sector to its previous contents, although a later write is durable too. It spares the last sector of a
  // file and segment headers, because nothing could detect that loss.
  corruption('stale-sector', (fault, node) => tamper(fault, node, revertSector(node.disk, fault.prng('stale')))),
  corruption('misdirected-write', misdirectWrite),
  lasting(500, 10_000, corruption('garbled-write', garbleWrite)),
];

function corruption(kind: string, inject: ComputerFault['inject']): Fault {
  return computerFault({ kind, family: 'disk', everyMs: 25_000, lastsMs: [100, 10_000], when: mayLoseData, inject });
}

/** A batch of the log is written over earlier batches of its segment instead of at its own position. */
function misdirectWrite(fault: Injection, node: SimulatedNode): void {
  let done = false;
  fault.addDiskFault(node, {
    fault: (call) => {
      if (done || !isBatch(call) || !mayLoseData(node, fault)) return undefined;
      done = true;
      recordDamage(fault, node);
      const places = Math.floor((call.position - call.length) / SECTOR_BYTES);
      return { kind: 'misdirect', position: SECTOR_BYTES * (1 + Math.floor(fault.action.choice * places)) };
    },
  });
}

/** The power fails during a write and leaves garbage in one sector. */
function garbleWrite(fault: Injection, node: SimulatedNode): void {
  const mayGarble = (call: FilesCall): boolean => {
    if (call.operation !== 'writeAt' || !mayLoseData(node, fault)) return false;
    fault.active.damage.note(node.name);
    return true;
  };
  if (isUpAndNotPaused(node)) fault.crashAtDiskCall(node, mayGarble, garbling(fault.prng('garbled')));
}

/** Overwrites bytes on a disk. `damage` is undefined if there is nothing to damage. */
function tamper(fault: Injection, node: SimulatedNode, damage: DamagedBytes | undefined): void {
  if (damage === undefined) return;
  node.disk.files.tamper(damage.path, damage.position, damage.bytes);
  recordDamage(fault, node, damage);
}

function recordDamage(fault: Injection, node: SimulatedNode, bytes?: DamagedBytes): void {
  const { cluster, active, action } = fault;
  active.damage.note(node.name, bytes);
  fault.tookEffect();
  cluster.story.note(`disk damaged: ${action.kind}`, { node: node.name });
  // Only a restart makes the process read its whole disk.
  fault.onHeal(() => {
    if (!active.damage.computers.has(node.name) || cluster.operator.lost.has(node.name)) return;
    node.kill();
    fault.startAgain(node.name);
  });
}

/** Draws a flip of one bit, in a file that is not temporary. */
function flipBit(disk: SimulatedDisk, prng: Prng): DamagedBytes | undefined {
  const { files } = disk;
  const paths = files.paths().filter((path) => !isTemporary(path) && (files.peek(path)?.length ?? 0) > 0);
  if (paths.length === 0) return undefined;
  const path = prng.pick(paths);
  const content = files.peek(path) ?? new Uint8Array(0);
  // Segments are mostly preallocated zeros, so half of the flips target written sectors.
  const written = prng.chance(0.5) ? writtenSectors(content) : [];
  const position =
    written.length === 0
      ? prng.integer(0, content.length)
      : Math.min(content.length - 1, prng.pick(written) * SECTOR_BYTES + prng.integer(0, SECTOR_BYTES));
  const bytes = Uint8Array.of((content[position] ?? 0) ^ (1 << prng.integer(0, 8)));
  return { path, position, bytes };
}

/** Whether this is a temporary file. Damage to it could not be tracked across its rename. */
function isTemporary(path: string): boolean {
  return path.endsWith('.new') || (path.includes('snapshots/') && !path.endsWith('.snapshot'));
}

function writtenSectors(content: Uint8Array): number[] {
  const sectors: number[] = [];
  for (let at = 0; at < content.length; at += SECTOR_BYTES) {
    if (!isZero(content.subarray(at, at + SECTOR_BYTES))) sectors.push(at / SECTOR_BYTES);
  }
  return sectors;
}

/** Draws a sector, with its contents before a recent write. */
function revertSector(disk: SimulatedDisk, prng: Prng): DamagedBytes | undefined {
  const { files, writes } = disk;
  const inFlight = new Set(files.choices().map(({ path, sector }) => `${path}/${sector}`));
  const isDurable = ({ path, position, length }: OverwrittenRange): boolean => {
    for (let at = position; at < position + length; at += SECTOR_BYTES) {
      if (inFlight.has(`${path}/${Math.floor(at / SECTOR_BYTES)}`)) return false;
    }
    return true;
  };
  const isIntact = (write: OverwrittenRange): boolean => {
    const now = files.peek(write.path, write.position, write.position + write.length);
    return now?.length === write.length && !isZero(now) && isDurable(write);
  };
  const candidates = writes.filter((write, at) => {
    if (write.position < SECTOR_BYTES || write.length < SECTOR_BYTES || !isIntact(write)) return false;
    return writes
      .slice(at + 1)
      .some((later) => later.path === write.path && later.position >= write.position + write.length && isIntact(later));
  });
  if (candidates.length === 0) return undefined;
  const { path, position, length, before } = prng.pick(candidates);
  const offset = SECTOR_BYTES * prng.integer(0, Math.floor(length / SECTOR_BYTES));
  const old = before.subarray(offset, offset + SECTOR_BYTES);
  const now = files.peek(path, position + offset, position + offset + SECTOR_BYTES);
  if (now === undefined || now.every((byte, at) => byte === old[at])) return undefined;
  return { path, position: position + offset, bytes: old };
}

/** Whether a call appends to a log that has an earlier batch to overwrite. */
function isBatch({ operation, path, position, length, bytes }: FilesCall): boolean {
  if (operation !== 'writeAt' || !path.includes('log-')) return false;
  return position >= length + 2 * SECTOR_BYTES && length >= SECTOR_BYTES && !isZero(bytes);
}

/** One in-flight sector gets random contents. The rest of the unsynced data survives at random. */
function garbling(prng: Prng): Survival {
  let garbled = false;
  return ({ what, count }) => {
    if (what !== 'sector' || garbled) return prng.integer(0, count);
    garbled = true;
    return prng.bytes(SECTOR_BYTES);
  };
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
}
