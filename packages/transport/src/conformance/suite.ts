import type { ConformanceRunner } from '@flotilla/runtime/conformance';
import type { Transport, TransportLimits } from '../transport.js';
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
      const under = await options.create(limits);
      const violations: Error[] = [];
      const checks = { runtime: under.runtime, report: (violation: Error): void => void violations.push(violation) };
      const dialler = checkedTransport(under.dialler, checks);
      const listener = under.listener === under.dialler ? dialler : checkedTransport(under.listener, checks);
      try {
        await under.settle(body(withTransports(under, dialler, listener)));
      } finally {
        await under.settle(Promise.all([dialler.close(), listener.close()]));
        await under.dispose?.();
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

function withTransports(under: TransportUnderTest, dialler: Transport, listener: Transport): TransportUnderTest {
  const { silent } = under;
  return {
    dialler,
    listener,
    runtime: under.runtime,
    address: under.address,
    unreachable: under.unreachable,
    ...(silent === undefined ? {} : { silent }),
    ...(under.connectRaw === undefined ? {} : { connectRaw: under.connectRaw.bind(under) }),
    settle: (work) => under.settle(work),
  };
}
