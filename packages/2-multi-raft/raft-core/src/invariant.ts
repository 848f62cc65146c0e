/**
 * A violated invariant: a bug in the core or in its caller, never a condition of the environment. The state of the node
 * that threw it is undefined; do not use the node again.
 */
export class RaftInvariantError extends Error {
  override readonly name: string = 'RaftInvariantError';
}

/**
 * Asserts an invariant. The message is built only on failure, so that a check costs one branch.
 *
 * @throws RaftInvariantError if `condition` is false
 */
export function invariant(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new RaftInvariantError(message());
}

/** Marks a branch that is never reached. Always throws. */
export function unreachable(message: string): never {
  throw new RaftInvariantError(message);
}
