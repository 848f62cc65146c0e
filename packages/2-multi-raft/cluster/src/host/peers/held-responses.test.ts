import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { HeldResponses } from './held-responses.js';

test('a node holds a limited amount of responses, and drops those that nobody fetches', async () => {
  const world = new VirtualWorld();
  const held = new HeldResponses(world.createRuntime());
  const response = new Uint8Array(200 * 1_048_576);
  const [fetched, forgotten] = [held.hold(response), held.hold(response)];
  expect(() => held.hold(response)).toThrow(expect.objectContaining({ code: 'Overloaded', outcome: 'unknown' }));
  for (const _ of [1, 2]) await world.advance(6_000).then(() => held.next(fetched));
  expect(() => held.next(forgotten)).toThrow(expect.objectContaining({ code: 'Timeout' }));
  expect(held.next(held.hold(response))).toHaveLength(1_048_576);
});
