import type { SessionLimits } from '../options.js';
import type { CloseInfo, QuicSession } from '../session.js';

/** The functions that the suite needs from a test runner. Vitest, node:test and Deno's bdd module fit. */
export interface ConformanceRunner {
  describe(name: string, body: () => void): void;
  test(name: string, body: () => Promise<void>): void;
}

/** A session whose other side runs `conformancePeer`, here or in another process. */
export interface SessionUnderTest extends AsyncDisposable {
  readonly session: QuicSession;
  /** Resolves to how the session ended on the other side. */
  peerEnded(): Promise<CloseInfo | { readonly errorCode: string }>;
  /** Kills the other side's process or cuts the connection, if possible. */
  kill?(): Promise<void>;
}

/** Options for `quicConformance`. */
export interface QuicConformanceOptions {
  /** Creates a session with a peer, with these limits on both sides. Called once per test. */
  create(limits: SessionLimits): Promise<SessionUnderTest>;
  /** The amount of data is divided by this number, for connections that lose packets. Default 1. */
  readonly lighter?: number;
  /**
   * Whether the session uses the frames of this package, which affects ends, aborts and back-pressure. Default true;
   * false for framing `none`.
   */
  readonly framed?: boolean;
}

/** The arguments of a test. */
export interface TestContext {
  readonly peerEnded: SessionUnderTest['peerEnded'];
  readonly kill: SessionUnderTest['kill'];
  /** Scales the amount of data down for bad connections. */
  some(count: number): number;
}

type Body = (session: QuicSession, context: TestContext) => Promise<void>;

/** Registers one test with its own session, optionally with the limits that it needs. */
export type SuiteTest = (name: string, ...rest: [Body] | [SessionLimits, Body]) => void;

/** @returns a function that registers tests */
export function suiteTest(runner: ConformanceRunner, options: QuicConformanceOptions): SuiteTest {
  const lighter = options.lighter ?? 1;
  return (name, ...rest) =>
    runner.test(name, async () => {
      const [limits, body] = rest.length === 1 ? [{}, ...rest] : rest;
      await using under = await options.create(limits);
      await body(under.session, {
        peerEnded: () => under.peerEnded(),
        kill: under.kill?.bind(under),
        some: (count) => Math.max(1, Math.ceil(count / lighter)),
      });
    });
}
