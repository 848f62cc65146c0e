import { expect, test } from 'vitest';
import { type EndpointNode, forAdmin, withDefaults } from './endpoint-node.js';

/** A node of the first release, with only the members that this test uses. */
class OldNode {
  #id = 0;

  get nodeId(): number {
    return this.#id;
  }

  transfer(): Promise<void> {
    this.#id = 7;
    return Promise.resolve();
  }
}

test('a node that lacks the optional methods still serves, and refuses newer admin operations', async () => {
  const node = withDefaults(new OldNode() as unknown as EndpointNode);
  await node.transfer(1, 7);
  expect([node.nodeId, node.isDiskStuck, node.mayUse(3)]).toEqual([7, false, true]);
  expect(() => forAdmin(node).split(1)).toThrow('this node does not support split');
});
