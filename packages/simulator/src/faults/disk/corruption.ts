import { Prng } from '@flotilla/runtime/virtual';
import type { FilesCall, Survival } from '@flotilla/storage/memory';
import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import type { OverwrittenRange, SimulatedDisk } from '../../world/simulated-disk.js';
import type { SimulatedNode } from '../../world/simulated-node.js';
import { activeFaults, undoFault } from '../active/active-faults.js';
import type { DamagedBytes } from '../active/damaged-disks.js';
import type { Fault, FaultAction } from '../fault.js';
import { crashAt } from '../process/crash-at-disk-call.js';
import { startAgain, undoAndRestart } from '../process/machines-down.js';
import { drawAction, drawLogUniform, drawMachine, targetMachine } from '../fault-builders.js';

const SECTOR_BYTES = 512;
const EVERY_MS = 25_000;
const drawDamage = drawAction({ target: drawMachine, lastsMs: [100, 10_000] });

/**
 * Flips one bit in one file. The process restarts when the action ends, and the damage must then be detected or
 * harmless.
 */
export const bitFlip: Fault = silentDamage('bit-flip', 'flip', flipBit);

/**
 * Reverts a sector to its previous contents, although a later write is durable too. It spares the last sector of a file
 * and segment headers, because nothing could detect that loss.
 */
export const staleSector: Fault = silentDamage('stale-sector', 'stale', revertSector);

/**
 * A batch of the log is written over earlier batches of its segment instead of at its own position. The process only
 * notices at its next start.
 */
export const misdirectedWrite: Fault = {
  kind: 'misdirected-write',
  family: 'disk',
  everyMs: EVERY_MS,
  draw: drawDamage,
  inject: (cluster, action) => {
    const node = damageable(cluster, action);
    if (node === undefined) return;
    let done = false;
    node.disk.trouble({
      holder: action.number,
      fault: (call) => {
        if (done || !isBatch(call) || !activeFaults(cluster).damage.allows(node.name)) return undefined;
        done = true;
        damaged(cluster, action, node);
        const places = Math.floor((call.position - call.length) / SECTOR_BYTES);
        return { kind: 'misdirect', position: SECTOR_BYTES * (1 + Math.floor(action.choice * places)) };
      },
    });
    activeFaults(cluster).undoLater(action, () => {
      node.disk.relieve(action.number);
      if (done) restartToDetect(cluster, node);
    });
  },
  heal: undoFault,
};

/** The power fails during a write and leaves garbage in one sector. */
export const garbledWrite: Fault = {
  kind: 'garbled-write',
  family: 'disk',
  everyMs: EVERY_MS,
  draw: (scope, prng) => ({ ...drawDamage(scope, prng), durationMs: drawLogUniform(prng, 500, 10_000) }),
  inject: (cluster, action) => {
    const node = damageable(cluster, action);
    if (node === undefined || node.isPaused || !node.isUp) return;
    const mayGarble = (call: FilesCall): boolean => {
      if (call.operation !== 'writeAt' || !activeFaults(cluster).damage.allows(node.name)) return false;
      activeFaults(cluster).damage.note(node.name);
      return true;
    };
    crashAt(cluster, action, node, mayGarble, garbling(action));
  },
  heal: undoAndRestart,
};

/**
 * Creates a fault that silently changes a disk's contents.
 *
 * @param stream Names the random stream that chooses what to change
 * @param damage Returns the damage, or undefined if there was nothing to damage
 */
function silentDamage(
  kind: string,
  stream: string,
  damage: (disk: SimulatedDisk, prng: Prng) => DamagedBytes | undefined,
): Fault {
  return {
    kind,
    family: 'disk',
    everyMs: EVERY_MS,
    draw: drawDamage,
    inject: (cluster, action) => {
      const node = damageable(cluster, action);
      if (node === undefined) return;
      const bytes = damage(node.disk, new Prng(`${stream}/${action.number}/${action.choice}`));
      if (bytes === undefined) return;
      damaged(cluster, action, node, bytes);
      activeFaults(cluster).undoLater(action, () => restartToDetect(cluster, node));
    },
    heal: undoFault,
  };
}

/** The target machine, if its disk may be damaged now. */
function damageable(cluster: SimulatedCluster, action: FaultAction): SimulatedNode | undefined {
  const node = targetMachine(cluster, action.target);
  if (node === undefined || node.life === 0) return undefined;
  return activeFaults(cluster).damage.allows(node.name) ? node : undefined;
}

function damaged(cluster: SimulatedCluster, action: FaultAction, node: SimulatedNode, bytes?: DamagedBytes): void {
  const active = activeFaults(cluster);
  active.damage.note(node.name, bytes);
  active.tookEffect(action);
  cluster.story.note(`disk damaged: ${action.kind}`, { node: node.name });
}

/** Restarts the process, so that it reads its whole disk. */
function restartToDetect(cluster: SimulatedCluster, node: SimulatedNode): void {
  if (!activeFaults(cluster).damage.machines.has(node.name) || cluster.operator.lost.has(node.name)) return;
  node.kill();
  startAgain(cluster, node.name);
}

/** Flips one bit of a file that is not temporary. */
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
  files.tamper(path, position, bytes);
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

/** Reverts a sector to its contents before a recent write. */
function revertSector(disk: SimulatedDisk, prng: Prng): DamagedBytes | undefined {
  const { files, writes } = disk;
  const inFlight = new Set(files.choices().map(({ path, sector }) => `${path}/${sector}`));
  const isDurable = ({ path, position, length }: OverwrittenRange): boolean => {
    for (let at = position; at < position + length; at += SECTOR_BYTES) {
      if (inFlight.has(`${path}/${Math.floor(at / SECTOR_BYTES)}`)) return false;
    }
    return true;
  };
  const stands = (write: OverwrittenRange): boolean => {
    const now = files.peek(write.path, write.position, write.position + write.length);
    return now?.length === write.length && !isZero(now) && isDurable(write);
  };
  const candidates = writes.filter((write, at) => {
    if (write.position < SECTOR_BYTES || write.length < SECTOR_BYTES || !stands(write)) return false;
    return writes
      .slice(at + 1)
      .some((later) => later.path === write.path && later.position >= write.position + write.length && stands(later));
  });
  if (candidates.length === 0) return undefined;
  const { path, position, length, before } = prng.pick(candidates);
  const offset = SECTOR_BYTES * prng.integer(0, Math.floor(length / SECTOR_BYTES));
  const old = before.subarray(offset, offset + SECTOR_BYTES);
  const now = files.peek(path, position + offset, position + offset + SECTOR_BYTES);
  if (now === undefined || now.every((byte, at) => byte === old[at])) return undefined;
  files.tamper(path, position + offset, old);
  return { path, position: position + offset, bytes: old };
}

/** Whether a call appends to a log that has an earlier batch to overwrite. */
function isBatch({ operation, path, position, length, bytes }: FilesCall): boolean {
  if (operation !== 'writeAt' || !path.includes('log-')) return false;
  return position >= length + 2 * SECTOR_BYTES && length >= SECTOR_BYTES && !isZero(bytes);
}

/** One in-flight sector gets random contents. The rest of the unsynced data survives at random. */
function garbling(action: FaultAction): Survival {
  const prng = new Prng(`garbled/${action.number}/${action.choice}`);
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
