import { isError, isFlotillaError } from '@flotilla/errors/internal';
import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import type { FilesFault } from '../memory/files-call.js';
import type { MemoryFiles } from '../memory/memory-files.js';
import { CRASH_MOMENTS, type FaultPlan, flippedCopies } from './faults.js';
import {
  continueWorkload,
  type LogRun,
  type OpenLogEngine,
  prefixOf,
  runWorkload,
  survivalsOf,
  verify,
  verifyDurable,
  verifyRecovery,
} from './log-crash.js';
import { type LogWorkload, randomBatches, scriptedBatches, workloadOf } from './log-workload.js';
import { check, equal, seededRandom } from './suite.js';

/** Options for `logEngineCrashConformance`. */
export interface LogEngineCrashOptions {
  /** Opens the engine over a disk with injected faults. Use small files, so that the workload fills and reuses them. */
  readonly open: OpenLogEngine;
  /** Rounds of the script (default 4). */
  readonly rounds?: number;
  /** Crash outcomes tried at each crash point: all if there are no more, otherwise a sample (default 6). */
  readonly survivals?: number;
  /** Number of random workloads, each with one crash (default 30). */
  readonly randomRuns?: number;
}

/**
 * Registers the tests of a LogEngine over Files with crashes. The script crashes before, during and after every call,
 * with different subsets of the unsynced data, and the reopened log is compared with the reference engine. Each call
 * also fails once, and each byte is flipped once.
 */
export function logEngineCrashConformance(runner: ConformanceRunner, options: LogEngineCrashOptions): void {
  const { open, rounds = 4, survivals = 6, randomRuns = 30 } = options;
  runner.describe('crashes', () => {
    for (const when of CRASH_MOMENTS) {
      runner.test(`a crash ${when} any call loses no acknowledged batch and leaves none incomplete`, async () => {
        const workload = await workloadOf(scriptedBatches(rounds));
        await crashEverywhere(open, workload, when, survivals);
      });
    }
    runner.test('random workloads survive crashes at random calls', () => randomCrashes(open, randomRuns, survivals));
    runner.test('data that a dead process left in the cache is durable after recovery', () => processDeaths(open));
  });
  runner.describe('faults', () => {
    runner.test('a failed call is never followed by a false acknowledgement', () =>
      failEverywhere(open, rounds, 'fail'),
    );
    runner.test('a full disk at any call loses nothing', () => failEverywhere(open, rounds, 'full'));
    runner.test('a flipped bit is harmless or StorageCorrupt, never a wrong log', () => flipEverywhere(open));
  });
}

async function crashEverywhere(
  open: OpenLogEngine,
  workload: LogWorkload,
  when: 'before' | 'during' | 'after',
  survivals: number,
): Promise<void> {
  const random = seededRandom(1);
  const whole = await runWorkload(open, workload);
  check(whole.acknowledged === workload.batches.length, 'the workload does not run to its end without faults');
  for (let call = 1; call <= whole.files.calls; call++) {
    const run = await runWorkload(open, workload, { call, fault: { kind: 'crash', when } });
    await explained(`crash ${when} call ${call} of ${whole.files.calls}`, () =>
      crashOnce(open, workload, run, survivals, random),
    );
  }
}

async function crashOnce(
  open: OpenLogEngine,
  workload: LogWorkload,
  run: LogRun,
  survivals: number,
  random: () => number,
): Promise<void> {
  const list = survivalsOf(run.files, survivals, random);
  const thorough = Math.floor(random() * list.length);
  for (const [at, survival] of list.entries()) {
    const left = run.files.crash(survival);
    if (at === thorough) {
      await verifyRecovery(open, () => left.crash('process'), workload, run, random);
    } else {
      const batches = await verify(open, left, workload, run);
      await continueWorkload(open, left.crash('process'), workload, batches, batches + 1);
    }
  }
}

async function randomCrashes(open: OpenLogEngine, runs: number, survivals: number): Promise<void> {
  for (let seed = 1; seed <= runs; seed++) {
    const random = seededRandom(seed);
    const workload = await workloadOf(randomBatches(random, 60));
    const whole = await runWorkload(open, workload);
    const plan: FaultPlan = {
      call: 1 + Math.floor(random() * whole.files.calls),
      fault: { kind: 'crash', when: CRASH_MOMENTS[Math.floor(random() * 3)] ?? 'during' },
    };
    const run = await runWorkload(open, workload, plan);
    await explained(`seed ${seed}, call ${plan.call}`, () => crashOnce(open, workload, run, survivals, random));
  }
}

/** The process dies, another one recovers the data from the kernel's cache, then the power fails. */
async function processDeaths(open: OpenLogEngine): Promise<void> {
  const workload = await workloadOf(scriptedBatches(2));
  const whole = await runWorkload(open, workload);
  for (let call = 1; call <= whole.files.calls; call++) {
    const run = await runWorkload(open, workload, { call, fault: { kind: 'crash', when: 'during' } });
    await explained(`process death during call ${call}`, () =>
      verifyDurable(open, run.files.crash('process'), workload, run),
    );
  }
}

/**
 * Each call fails once. Afterwards all acknowledged batches must be there, and those refused by a full disk must not.
 */
async function failEverywhere(open: OpenLogEngine, rounds: number, kind: 'fail' | 'full'): Promise<void> {
  const random = seededRandom(2);
  const workload = await workloadOf(scriptedBatches(rounds));
  const whole = await runWorkload(open, workload);
  let injected = 0;
  for (let call = 1; call <= whole.files.calls; call++) {
    const fault: FilesFault =
      kind === 'fail'
        ? { kind: 'fail', afterBytes: (call % 3) * 512 }
        : { kind: 'fail', afterBytes: 0, code: 'StorageFull' };
    const run = await runWorkload(open, workload, { call, fault });
    equal(run.files.openHandles, [], `${kind} at call ${call}: files still open`);
    if (run.error === undefined) continue;
    injected++;
    await explained(`${kind} at call ${call}`, async () => {
      check(
        isFlotillaError(run.error, 'StorageFailed') || isFlotillaError(run.error, 'StorageFull'),
        `a failed call should be StorageFailed or StorageFull: ${String(run.error)}`,
      );
      for (const survival of survivalsOf(run.files, 3, random))
        await verify(open, run.files.crash(survival), workload, run);
      await verifyDurable(open, run.files.crash('process'), workload, run);
    });
  }
  check(injected > 0, 'no fault was injected');
}

/** Flips every byte that is used, and a sample of the zeros. */
async function flipEverywhere(open: OpenLogEngine): Promise<void> {
  const workload = await workloadOf(scriptedBatches(1));
  const run = await runWorkload(open, workload);
  for (const { flipped, where } of flippedCopies(run.files.crash('none'), isSkippedZero)) {
    await explained(where, () => verifyFlipped(open, flipped, workload));
  }
}

/** Among 32 zeros, one flip is enough for all of them. */
function isSkippedZero(bytes: Uint8Array, at: number): boolean {
  return at % 29 !== 0 && bytes.subarray(Math.max(0, at - 16), at + 16).every((byte) => byte === 0);
}

async function verifyFlipped(open: OpenLogEngine, files: MemoryFiles, workload: LogWorkload): Promise<void> {
  const total = workload.batches.length;
  const engine = await open(files);
  try {
    prefixOf(await engine.recover(), workload, { acknowledged: total, issued: total });
  } catch (error) {
    if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
    check(error.details.path !== '' && error.details.reason !== '', 'StorageCorrupt says where and why');
  } finally {
    await engine.close();
  }
}

async function explained(where: string, work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (error) {
    throw new Error(`${where}: ${isError(error) ? error.message : String(error)}`, { cause: error });
  }
}
