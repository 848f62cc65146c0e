import { FlotillaAdmin, type NodeAnswer } from '@flotilla/client/internal';
import { votersWithoutAddress } from '@flotilla/node/internal/health';
import { transportsOf } from '@flotilla/node/internal/transports';
import { systemRuntime } from '@flotilla/runtime/system';

/**
 * Replaces the node of each wiped server with that server's new node. Otherwise its groups would keep a voter that
 * never returns. Resolves to whether any was replaced.
 */
export async function replaceLost(endpoints: readonly string[], say: (line: string) => void): Promise<boolean> {
  await using stack = new AsyncDisposableStack();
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

/** Whether a node is ready, but not yet a voter of any data group. */
function isNew(answer: NodeAnswer): answer is Extract<NodeAnswer, { readonly reachable: true }> {
  if (!answer.reachable) return false;
  const { id, lifecycle, groups } = answer.report;
  return lifecycle === 'ready' && !groups.some(({ group, voters }) => group !== 0 && voters.includes(id));
}
