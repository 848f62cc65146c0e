import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandLine, freePorts, type RuntimeName, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { onTestFinished } from 'vitest';

/**
 * What a process holds after a garbage collection. Memory is in bytes: `heap` and `handles` are V8's in all threads,
 * and `native` is that of `malloc`. Resident memory would also rise with V8's young generation and the allocator's
 * free lists.
 */
export type Usage = Record<'heap' | 'handles' | 'native' | 'threads' | 'descriptors', number>;

/** With this limit, a member keeps at most 50 tenants open. */
const DESCRIPTORS_MAX = 600;

/** Whether this computer lacks what `measuredMembers` needs: Linux and a C compiler. */
export const cannotMeasure: boolean = process.platform !== 'linux' || spawnSync('cc', ['--version']).status !== 0;

/** The type of shop.mjs. */
export interface Shop {
  migrations: string[];
  commands: Record<'sell' | 'sellSoon', (db: never, id: number) => unknown> &
    Record<'grow' | 'fail', (db: never) => void>;
  queries: { items(db: never): unknown[]; report(db: never): void; read(db: never, times: number): void };
}

/** Starts a cluster of member-program.mjs, which ends with the test. `hasThreads` has an entry for each member. */
export async function measuredMembers(runtime: RuntimeName, hasThreads: readonly boolean[]) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const seeds = (await freePorts(hasThreads.length)).map((port) => `ws://127.0.0.1:${port}`);
  const flags = runtime === 'deno' ? ['--allow-all', '--v8-flags=--expose-gc'] : ['--expose-gc'];
  const { command, args } = commandLine(runtime, flags, `${import.meta.dirname}/member-program.mjs`);
  const addon = join(path, 'malloc-bytes.node');
  execFileSync('cc', ['-shared', '-fPIC', '-o', addon, `${import.meta.dirname}/malloc-bytes.c`]);
  const limited = ['-c', `ulimit -n ${DESCRIPTORS_MAX}; exec "$0" "$@"`, command, ...args];
  const members = seeds.map((listen, at) => {
    const options = {
      listen,
      seeds,
      founders: seeds.length,
      folder: join(path, `${at}`),
      numGroups: 4,
      hasThreads: hasThreads[at],
      addon,
    };
    return stack.use(new Subprocess('sh', [...limited, JSON.stringify(options)], { interactive: true }));
  });
  for (const member of members) await member.until('it is ready', () => member.stdout.includes('ready'), 120_000);
  return { seeds, measure: () => Promise.all(members.map(usageOf)) };
}

async function usageOf(member: Subprocess): Promise<Usage> {
  const before = member.stdout.length;
  member.child.stdin!.write('\n');
  const live = await member.until('it prints its memory', () => /live (.*)\n/.exec(member.stdout.slice(before))?.[1]);
  const status = readFileSync(`/proc/${member.pid}/status`, 'utf8');
  return {
    ...(JSON.parse(live) as Pick<Usage, 'heap' | 'handles' | 'native'>),
    threads: Number(/^Threads:\s*(\d+)/m.exec(status)![1]),
    descriptors: readdirSync(`/proc/${member.pid}/fd`).length,
  };
}

/**
 * How far the lowest of the late samples is above the highest of the early ones. Caches and logs rise and fall, but a
 * leak lifts all later samples.
 */
export function growthOf(early: readonly Usage[], late: readonly Usage[], name: keyof Usage): number {
  return Math.min(...late.map((usage) => usage[name])) - Math.max(...early.map((usage) => usage[name]));
}
