// QUIC stacks have a real clock of their own, which a test cannot move. So their limits lie beyond the test's timeout.

/** Longer than the timeout of any test, in ms. */
export const BEYOND_ANY_TEST_MS = 600_000;

/** Limits of a session or a listener that do not expire during a test. */
export const PATIENT = { connectTimeoutMs: BEYOND_ANY_TEST_MS, idleTimeoutMs: BEYOND_ANY_TEST_MS } as const;
