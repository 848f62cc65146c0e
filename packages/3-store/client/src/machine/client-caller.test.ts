import { FlotillaError } from '@flotilla/errors';
import { callOf, returned, settle } from '@flotilla/machine-format/internal';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { ClientCaller } from './client-caller.js';

test.each([
  ['query', 'query'],
  ['command', 'PermissionDenied'],
])('a trial whose outcome is unknown waits to learn that its name is a %s', async (kind, expected) => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const denied = new FlotillaError('PermissionDenied', { message: '', details: { action: '' }, outcome: 'unknown' });
  const sender = {
    write: () => Promise.reject(denied),
    send: () => delay(runtime, 100).then(() => ({ kind: 'bare', outcome: returned(kind) })),
  };
  const settings = { requestTimeoutMs: 1_000, limits: { pendingRequestsMax: 10, pendingBytesMax: 1_000 } };
  const caller = new ClientCaller({ sender, runtime, settings, takesTrials: () => true } as never);
  const outcome = caller.call('_machine/{a}', callOf('name', []), {}).then(settle, ({ code }) => code);
  expect(await world.settle(outcome)).toBe(expected);
});
