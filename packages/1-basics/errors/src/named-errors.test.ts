import { expect, test } from 'vitest';
import { invalidAddress } from './named-errors.js';

test('an invalid address is shown with the port after a long name, but not at any length', () => {
  const address = 'ws://flotilla-0.flotilla-headless.production.svc.cluster.local:70o1';
  expect(invalidAddress(address, 'bad port').message).toContain(address);
  expect(invalidAddress('a'.repeat(10_000), 'no scheme').message.length).toBeLessThan(400);
});
