import { FlotillaAdmin, type NodeAnswer } from '@flotilla/client';
import { systemRuntime } from '@flotilla/runtime/system';
import { CleanupStack } from '../cleanup-stack.js';
import { votersWithoutAddress } from '../commands/known-nodes.js';
import { transportsOf } from '../serve/transports.js';

/**
 * Gives the place of each server whose data was removed to the new node that the same server became: otherwise its
 * groups would go on counting on a node that never comes back. Resolves with whether there was one.
 */
export async function replaceLost(endpoints: readonly string[], say: (line: string) => void): Promise<boolean> {
  await using stack = new CleanupStack();
  const transports = transportsOf({ tls: undefined, allowPlain: false });
  for (const transport of transports) stack.use(transport);
  const admin = stack.use(FlotillaAdmin.open({ endpoints, transports, runtime: systemRuntime }));
  const answers = await admin.statuses();
  const newNodes = answers.flatMap((answer) => (isNew(answer) ? [answer.report] : []));
  const pairs = votersWithoutAddress(answers).flatMap(({ id }, at) => {
    const newNode = newNodes[at];
    return newNode === undefined ? [] : [{ id, newNode }];
  });
  for (const { id, newNode } of pairs) {
    say(`${newNode.name} had lost its data and is a new node, ${newNode.id}: it takes the place of node ${id}`);
    await admin.members.replace(id, newNode.id);
  }
  return pairs.length > 0;
}

/** It serves, and has no data yet. */
function isNew(answer: NodeAnswer): answer is Extract<NodeAnswer, { readonly reachable: true }> {
  if (!answer.reachable) return false;
  const { id, lifecycle, groups } = answer.report;
  return lifecycle === 'ready' && !groups.some(({ group, voters }) => group !== 0 && voters.includes(id));
}
