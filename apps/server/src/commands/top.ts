import type { FlotillaClient } from '@flotilla/client';
import { delay } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { json, stdoutDrained } from '../output/print.js';
import { type HotTenant, isolationAdvice } from '../top/hot-tenants.js';
import { Screen } from '../top/screen.js';
import { calledTenants } from '../top/tenant-figures.js';
import { takeSample, type TopFigures, topFigures } from '../top/top-figures.js';
import { topLines } from '../top/top-text.js';

interface TopOptions extends ConnectionOptions {
  readonly intervalMs: number;
  readonly count?: number;
}

/** `flotilla top`: nodes, groups, load and moves, live in a terminal and once elsewhere. */
export function topCommand(): Command {
  return clusterCommand(
    'top',
    'show nodes, groups, load and moves live; q ends it. Prints once without a terminal or with --json',
  )
    .option('--interval-ms <ms>', 'time over which rates are measured', wholeNumber(100, 3_600_000), 1_000)
    .option('--count <times>', 'print this many times; 0: until interrupted', wholeNumber(0))
    .action(async (options: TopOptions) => {
      const isLive = process.stdout.isTTY && options.json !== true && options.count === undefined;
      await withClient(options, (client) => (isLive ? showLive : print)(client, options));
    });
}

async function showLive(client: FlotillaClient, options: TopOptions): Promise<void> {
  using screen = new Screen();
  for await (const figures of measure(client, options.intervalMs, AbortSignal.any([screen.quit, interruption()]))) {
    screen.show((rows) => topLines(figures, rows, isolationAdvice(figures.hotTenants, options)));
  }
}

async function print(client: FlotillaClient, options: TopOptions): Promise<void> {
  let printed = 0;
  for await (const figures of measure(client, options.intervalMs, interruption())) {
    const advice = isolationAdvice(figures.hotTenants, options);
    if (options.json === true) json({ at: new Date().toISOString(), ...figures });
    else process.stdout.write(`${printed === 0 ? '' : '\n'}${topLines(figures, Infinity, advice).join('\n')}\n`);
    if (++printed === (options.count ?? 1)) return;
    await stdoutDrained();
  }
}

async function* measure(
  { admin }: FlotillaClient,
  intervalMs: number,
  signal: AbortSignal,
): AsyncIterable<TopFigures & { readonly hotTenants: readonly HotTenant[] }> {
  let before = await takeSample(admin);
  for (;;) {
    const called = calledTenants(admin, before.answers, intervalMs);
    await delay(systemRuntime, intervalMs, signal).catch(() => undefined);
    if (signal.aborted) return;
    const now = await takeSample(admin);
    yield { ...topFigures(before, now), hotTenants: (await called).hotTenants };
    before = now;
  }
}
