import { internalError, invalidConfig, notReady } from '@flotilla/errors/internal';
import { callOf, failureOutcome, returned } from '@flotilla/machine-format/internal';
import { CanaryCounts } from '@flotilla/machine/internal';
import { expect, test } from 'vitest';
import { CallMeter, type MeteredCalls } from './call-meter.js';

const request = { caller: undefined, calls: [callOf('f', [])] };
const twoOf = (kind: MeteredCalls['kind']): MeteredCalls => ({ kind, requests: [request, request] });
const [CRASH, REFUSAL] = [internalError('crashed'), invalidConfig('migrations', 'failed')];

function metered() {
  const counted: unknown[] = [];
  const work = {
    countRun: (_: string, kind: string, ms: number, hasSucceeded: boolean) => counted.push([kind, ms, hasSucceeded]),
    countRefusal: (_: string, kind: string) => counted.push(kind),
  };
  let changed = (): void => undefined;
  const rollout = { record: {}, onChange: (listener: () => void) => (changed = listener) };
  const setCanary = (canary: object | undefined, withdrawn: string[] = []): void => (
    (rollout.record = { canary, withdrawn }),
    changed()
  );
  const member = {
    database: 'shop',
    runtime: { now: () => 0 },
    runner: { code: { commands: ['f'], queries: ['f'] } },
    usage: { countCall: () => undefined },
    work: () => work,
  };
  const canary = new CanaryCounts(rollout as never);
  return { meter: new CallMeter(member as never, canary), canary, counted, setCanary };
}

test.for([
  { kind: 'commands', error: CRASH, failures: 2 },
  { kind: 'commands', error: REFUSAL, failures: 1 },
  { kind: 'queries', error: REFUSAL, failures: 2 },
  { kind: 'queries', error: notReady('later'), failures: 0 },
] as const)('$error.code counts as the failure of $failures of two $kind', ({ kind, error, failures }) => {
  const { meter, counted } = metered();
  meter.failed('acme', twoOf(kind), error);
  expect(counted).toEqual(Array.from({ length: failures }, () => [expect.any(String), 0, false]));
});

test('a call whose thread is given up is counted once, with its time', () => {
  const { meter, counted } = metered();
  const given = { checkBeforeRun: () => undefined, isWanted: () => false, threadGivenUp: () => undefined };
  const watch = meter.watch('acme', twoOf('queries'), given);
  watch.isWanted(1, 900);
  watch.threadGivenUp(1, () => true);
  watch.rejected(CRASH);
  expect(counted).toEqual([['query', 900, false]]);
});

test('a refusal after the run counts only for a call that has returned', () => {
  const { meter, counted } = metered();
  for (const outcome of [returned(1), failureOutcome(REFUSAL)])
    meter.refusedAfterRun(twoOf('commands'), { outcomes: [[outcome]] });
  expect(counted).toEqual(['command']);
});

test('calls and failures are counted from the beginning of a hold until its end', () => {
  const { meter, canary, setCanary } = metered();
  const run = { outcomes: [[returned(1)], [failureOutcome(CRASH)]] };
  meter.record('a', twoOf('commands'), run);
  setCanary({ groups: [4] });
  meter.record('a', twoOf('commands'), run);
  setCanary({ groups: [3, 4] });
  meter.refusedAfterRun(twoOf('commands'), run);
  expect(canary.counts).toEqual({ calls: 2, failures: 2 });
  setCanary({ groups: [3, 4] }, ['bad']);
  expect(canary.counts).toEqual({ calls: 0, failures: 0 });
  setCanary(undefined);
  expect(canary.counts).toBeUndefined();
});
