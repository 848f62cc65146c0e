import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import { systemRuntime } from '@flotilla/runtime/system';
import type { TransportLimits } from '../transport.js';
import { checkedTransport } from './checked-transport.js';
import { openPair, type Pair } from './pair.js';
import type { TransportConformanceOptions, TransportUnderTest } from './under-test.js';

type Body<T> = (subject: T) => Promise<void>;

/** Registers one test, optionally with the limits that it needs. */
export type SuiteTest<T = TransportUnderTest> = (
  name: string,
  ...rest: [Body<T>] | [Partial<TransportLimits>, Body<T>]
) => void;

/** @returns a function that registers tests. Each test has its own transport, whose contract is checked. */
export function suiteTest(runner: ConformanceRunner, options: TransportConformanceOptions): SuiteTest {
  return (name, ...rest) =>
    runner.test(name, async () => {
      const [limits, body] = rest.length === 1 ? [{}, ...rest] : rest;
      const created = await options.create(limits);
      const violations: Error[] = [];
      const under = withChecks(created, (violation) => void violations.push(violation));
      try {
        await under.settle(body(under));
      } finally {
        await under.settle(Promise.all([under.dialler.close(), under.listener.close()]));
        await created.dispose?.();
      }
      const [violation] = violations;
      if (violation !== undefined) throw violation;
    });
}

/** @returns a function that registers tests which begin with an open connection. */
export function pairTest(test: SuiteTest): SuiteTest<Pair> {
  return (name, ...rest) => {
    const [limits, body] = rest.length === 1 ? [{}, ...rest] : rest;
    test(name, limits, async (under) => body(await openPair(under)));
  };
}

/** Fills in the defaults, and makes both transports report violations of their contract. */
function withChecks(
  under: Awaited<ReturnType<TransportConformanceOptions['create']>>,
  report: (violation: Error) => void,
): TransportUnderTest {
  const { silent, runtime = systemRuntime } = under;
  const dialler = checkedTransport(under.dialler, { runtime, report });
  return {
    dialler,
    listener: under.listener === under.dialler ? dialler : checkedTransport(under.listener, { runtime, report }),
    runtime,
    address: under.address,
    unreachable: under.unreachable,
    ...(silent === undefined ? {} : { silent }),
    ...(under.connectRaw === undefined ? {} : { connectRaw: under.connectRaw.bind(under) }),
    settle: (work) => under.settle?.(work) ?? work,
  };
}
