/** The first voter waits for this part of the timeout, so that the others know of the death when it asks them. */
const HEAD_START = 0.2;

/**
 * The ticks that a voter waits before it campaigns to succeed a dead leader. All voters compute the same order and
 * divide one election timeout among them. Random waits would now and then be equal and split the vote.
 *
 * @param successors The voters without the dead leader, ascending.
 * @param rotation Differs between groups and terms, so that the leaders spread.
 * @returns undefined if `node` is not among the successors
 */
export function successionTicks(
  node: number,
  successors: readonly number[],
  rotation: number,
  electionTicks: number,
): number | undefined {
  const position = successors.indexOf(node);
  if (position < 0) return undefined;
  const rank = (position + rotation) % successors.length;
  const first = Math.ceil(electionTicks * HEAD_START);
  return first + Math.ceil(((electionTicks - first) * rank) / successors.length);
}
