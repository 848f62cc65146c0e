/** Names nodes in a remark, as a subject that takes a singular verb. */
export function eachOf(nodes: readonly number[]): string {
  return nodes.length === 1 ? `node ${nodes[0]}` : `each of the nodes ${nodes.join(', ')}`;
}
