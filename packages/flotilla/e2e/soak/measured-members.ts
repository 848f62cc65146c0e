import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandLine, freePorts, type RuntimeName, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { onTestFinished } from 'vitest';

/** What a process holds after a garbage collection. `heap` is that of its main thread. Memory is in bytes. */
export type Usage = Record<'heap' | 'resident' | 'threads' | 'descriptors', number>;

/** The type of shop.mjs. */
export interface Shop {
  migrations: string[];
  commands: Record<'sell' | 'sellSoon' | 'fail', (db: never, id: number) => unknown>;
  queries: { items(db: never): unknown[]; read(db: never, times: number): void };
}

/** Starts a cluster of member-program.mjs, which ends with the test. `hasThreads` has an entry for each member. */
export async function measuredMembers(runtime: RuntimeName, hasThreads: readonly boolean[]) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const seeds = (await freePorts(hasThreads.length)).map((port) => `ws://127.0.0.1:${port}`);
  const flags = runtime === 'deno' ? ['--allow-all', '--v8-flags=--expose-gc'] : ['--expose-gc'];
  const { command, args } = commandLine(runtime, flags, `${import.meta.dirname}/member-program.mjs`);
  const members = seeds.map((listen, at) => {
    const options = { listen, seeds, folder: join(path, `${at}`), numGroups: 4, hasThreads: hasThreads[at] };
    return stack.use(new Subprocess(command, [...args, JSON.stringify(options)], { interactive: true }));
  });
  for (const member of members) await member.until('it is ready', () => member.stdout.includes('ready'), 120_000);
  return { seeds, measure: () => Promise.all(members.map(usageOf)) };
}

async function usageOf(member: Subprocess): Promise<Usage> {
  const before = member.stdout.length;
  member.child.stdin!.write('\n');
  const heap = await member.until('it prints its heap', () => /heap (\d+)\n/.exec(member.stdout.slice(before))?.[1]);
  const status = readFileSync(`/proc/${member.pid}/status`, 'utf8');
  const field = (name: string): number => Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)![1]);
  return {
    heap: Number(heap),
    resident: 1_024 * field('RssAnon'),
    threads: field('Threads'),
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
