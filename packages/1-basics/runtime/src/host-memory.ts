import { cgroupLimitFiles, containerBytes } from './cgroup-memory.js';
import { requireSupportedDeno } from './deno-version.js';
import { oldGenerationBytes } from './heap-limit.js';

/** Memory that this process uses and may use. */
export interface HostMemory {
  /** Maximum size of the old generation, in bytes. The engine ends the process above it. */
  readonly heapLimitBytes: number;
  /** Current size of the old generation in bytes, including garbage that has not been collected. */
  readonly heapUsedBytes: number;
  /** Memory of the container or computer, in bytes; undefined on Deno without `--allow-sys=systemMemoryInfo`. */
  readonly totalBytes: number | undefined;
  /** A container may have less than `totalBytes`: on Linux, Deno shows some limits only with `--allow-all`. */
  readonly mayHideLimit?: boolean;
}

/** What this process takes now, in bytes, garbage included. */
export interface ProcessMemory {
  /** All memory that the kernel cannot take back: the heap, buffers, native code's memory, and other threads. */
  readonly residentBytes: number;
  /** The pages of this thread's heap. */
  readonly heapBytes: number;
  /** The ArrayBuffers of this thread. */
  readonly bufferBytes: number;
}

/** The resident set of Node and Deno includes at least this much of their executable, which the kernel can drop. */
const EXECUTABLE_BYTES = 32 * 1_048_576;

/** The parts of `process` in Node and Deno that are used here. */
interface HostProcess {
  getBuiltinModule(name: 'node:v8'): HeapModule;
  getBuiltinModule(name: 'node:os'): { totalmem(): number };
  getBuiltinModule(name: 'node:fs'): { readFileSync(path: string, encoding: 'utf8'): string };
  readonly platform?: string;
  readonly execArgv?: readonly string[];
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Memory limit of the container; 0, or more than the computer has, if there is none. */
  constrainedMemory?(): number;
  readonly memoryUsage: { rss(): number };
}

interface HeapModule {
  getHeapStatistics(): Readonly<Record<'heap_size_limit' | 'total_physical_size' | 'external_memory', number>>;
  getHeapSpaceStatistics(): readonly { readonly space_name: string; readonly space_used_size: number }[];
}

interface HostDeno {
  readonly permissions: { querySync(permission: object): { readonly state: string } };
}

/** Facts that are read only once. */
interface Settings {
  readonly flags: string;
  readonly cgroupFiles: readonly string[];
  readonly mayHideLimit: boolean;
}

const host = globalThis as { readonly process?: Partial<HostProcess>; readonly Deno?: HostDeno };
let settings: Settings | undefined;

/** The memory of this process; undefined if the host does not report it, as in browsers. Never makes Deno prompt. */
export function hostMemory(): HostMemory | undefined {
  requireSupportedDeno();
  const heap = host.process?.getBuiltinModule?.('node:v8');
  if (heap === undefined) return undefined;
  let heapUsedBytes = 0;
  for (const { space_name: space, space_used_size: used } of heap.getHeapSpaceStatistics()) {
    if (!space.startsWith('new_')) heapUsedBytes += used;
  }
  settings ??= { flags: flagsOfProcess(), cgroupFiles: cgroupLimitFiles(readFile), mayHideLimit: mayHideLimit() };
  const computerBytes = bytesOfComputer();
  // V8 has sized its heap by this figure, also if that is only a reservation.
  const hostBytes = computerBytes && Math.min(computerBytes, host.process?.constrainedMemory?.() || Infinity);
  const heapLimitBytes = oldGenerationBytes({
    limitBytes: heap.getHeapStatistics().heap_size_limit,
    flags: settings.flags,
    hostBytes,
  });
  const totalBytes =
    computerBytes && Math.min(computerBytes, containerBytes(settings.cgroupFiles, readFile, hostBytes ?? Infinity));
  return { heapLimitBytes, heapUsedBytes, totalBytes, ...(settings.mayHideLimit && { mayHideLimit: true }) };
}

/** Measures this process; undefined if the host cannot. Never makes Deno prompt. */
export function processMemory(): ProcessMemory | undefined {
  const heap = host.process?.getBuiltinModule?.('node:v8').getHeapStatistics();
  const residentBytes = unreclaimableBytes();
  if (heap === undefined || residentBytes === undefined) return undefined;
  return { residentBytes, heapBytes: heap.total_physical_size, bufferBytes: heap.external_memory };
}

function unreclaimableBytes(): number | undefined {
  const anonymousKiB = /^RssAnon:\s*(\d+)/m.exec(readFile('/proc/self/status') ?? '')?.[1];
  if (anonymousKiB !== undefined) return Number(anonymousKiB) * 1_024;
  try {
    const rss = host.process?.memoryUsage?.rss();
    return rss && rss - EXECUTABLE_BYTES;
  } catch {
    // Node opens a file for it, which fails in a process that has no descriptors left.
    return undefined;
  }
}

function flagsOfProcess(): string {
  const { process } = host;
  if (host.Deno === undefined) return [process?.env?.['NODE_OPTIONS'], ...(process?.execArgv ?? [])].join(' ');
  const variable = 'DENO_V8_FLAGS';
  const inherited = isAllowed({ name: 'env', variable }) ? process?.env?.[variable] : undefined;
  return [inherited, readFile('/proc/self/cmdline')].join(' ');
}

function bytesOfComputer(): number | undefined {
  if (!isAllowed({ name: 'sys', kind: 'systemMemoryInfo' })) return undefined;
  return host.process?.getBuiltinModule?.('node:os').totalmem();
}

/** Deno reports 0 both if there is no limit, and if it has not found that of a container. */
function mayHideLimit(): boolean {
  if (host.Deno === undefined || host.process?.platform !== 'linux') return false;
  if (readFile('/proc/self/cgroup') !== undefined) return false;
  return !isAllowed({ name: 'sys', kind: 'systemMemoryInfo' }) || !host.process.constrainedMemory?.();
}

function readFile(path: string): string | undefined {
  if (!isAllowed({ name: 'read', path })) return undefined;
  try {
    return host.process?.getBuiltinModule?.('node:fs').readFileSync(path, 'utf8');
  } catch {
    // Other systems do not have these files, and Deno opens /proc and /sys only with --allow-all.
    return undefined;
  }
}

function isAllowed(permission: Readonly<Record<string, string>>): boolean {
  return host.Deno === undefined || host.Deno.permissions.querySync(permission).state === 'granted';
}
