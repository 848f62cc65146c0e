import { randomUUID } from 'node:crypto';
import { readFile, readlink, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { codeOf } from './node-error.js';

/**
 * Whether process information in /proc may be read. Deno allows that only to programs with all permissions and
 * otherwise prompts the user. A server should need fewer permissions.
 */
export const PROC_IS_OPEN: boolean = process.platform === 'linux' && !('deno' in process.versions);

/** The owner of a folder, as stored in `lock.owner`. Version 0.1.0 knows only the fields `pid` and `started`. */
export interface Owner {
  readonly pid: number;
  /** Start time of the process in the format of the system, since pids are reused. Undefined if unknown. */
  readonly started?: string | undefined;
  /** The namespace of the pid, since containers have their own. Undefined if unknown. */
  readonly pidNamespace?: string | undefined;
  /** Name of the computer or container, for messages. */
  readonly host?: string | undefined;
  /** Inode of the folder. In a copy of the folder, the file names no owner. */
  readonly folder?: string | undefined;
  /** Unique for each locking of a folder. An owner with an id answers probes. */
  readonly id?: string | undefined;
}

/** This process as the owner of a folder. */
export async function thisOwner(folder: string): Promise<Owner> {
  return {
    pid: process.pid,
    started: await startOf(process.pid),
    pidNamespace: await pidNamespace(),
    // Deno needs a permission for the host name that a server does not need otherwise.
    host: 'deno' in process.versions ? undefined : hostname(),
    folder: await inodeOf(folder),
    id: randomUUID(),
  };
}

/** Parses the content of `lock.owner`; undefined if it is invalid, as it can be after a power cut. */
export function parseOwner(text: string): Owner | undefined {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value !== 'object' || value === null || !('pid' in value) || typeof value.pid !== 'number')
      return undefined;
    const textOf = (field: string): string | undefined => {
      const found: unknown = Reflect.get(value, field);
      return typeof found === 'string' ? found : undefined;
    };
    return {
      pid: value.pid,
      started: textOf('started'),
      pidNamespace: textOf('pidNamespace'),
      host: textOf('host'),
      folder: textOf('folder'),
      id: textOf('id'),
    };
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * Whether the owner's process is alive; undefined if unknown, because the owner is in another container or the runtime
 * does not say.
 */
export async function isAlive(owner: Owner): Promise<boolean | undefined> {
  if ('deno' in process.versions) return undefined;
  if (owner.pidNamespace !== undefined && owner.pidNamespace !== (await pidNamespace())) return undefined;
  try {
    process.kill(owner.pid, 0);
  } catch (error) {
    if (codeOf(error) === 'ESRCH') return false;
    if (codeOf(error) !== 'EPERM') throw error;
  }
  // A killed process keeps its pid until its parent reaps it, which may be never in a container.
  if ((await statusOf(owner.pid))?.[0] === 'Z') return false;
  const started = await startOf(owner.pid);
  if (owner.started === undefined || started === undefined) return undefined;
  return owner.started === started;
}

/** The inode of a folder, which differs in a copy of the folder. */
export async function inodeOf(folder: string): Promise<string> {
  return String((await stat(folder, { bigint: true })).ino);
}

/** Boot id and tick at which a process started, if /proc has them. */
async function startOf(pid: number): Promise<string | undefined> {
  if (!PROC_IS_OPEN) return undefined;
  const boot = await readIfThere('/proc/sys/kernel/random/boot_id');
  const ticks = (await statusOf(pid))?.[19];
  return ticks === undefined || boot === undefined ? undefined : `${boot.trim()}/${ticks}`;
}

/** The fields of /proc/PID/stat after the process name. */
async function statusOf(pid: number): Promise<readonly string[] | undefined> {
  const text = PROC_IS_OPEN ? await readIfThere(`/proc/${pid}/stat`) : undefined;
  return text?.slice(text.lastIndexOf(')') + 2).split(' ');
}

async function pidNamespace(): Promise<string | undefined> {
  if (!PROC_IS_OPEN) return undefined;
  const [boot, namespace] = await Promise.all([
    readIfThere('/proc/sys/kernel/random/boot_id'),
    readlink('/proc/self/ns/pid').catch(() => undefined),
  ]);
  return boot === undefined || namespace === undefined ? undefined : `${boot.trim()}/${namespace}`;
}

/** The text of a file; undefined if it cannot be read. */
export async function readIfThere(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return undefined;
  }
}
