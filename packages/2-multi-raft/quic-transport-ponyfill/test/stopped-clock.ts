import { afterEach, beforeEach, vi } from 'vitest';

/** Stops the clock in all tests of a file, until they move it with `vi`. This package has no Runtime port. */
export function stopTheClock(): void {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] });
  });
  afterEach(() => void vi.useRealTimers());
}
