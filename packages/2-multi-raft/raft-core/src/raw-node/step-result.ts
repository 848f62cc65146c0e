/**
 * The result of stepping a message. No message from a peer makes `step` throw.
 *
 * - `ok`: handled, or ignored for a good reason (stale term, active lease, …).
 * - `proposal-dropped`: a MsgProp was not appended (no leader, transfer in progress, limits).
 * - `peer-not-found`: a response from a node that is not in the configuration.
 * - `local-message`: another node sent a type that only this node may create.
 * - `misrouted`: `to` is another node, or `from` is this node and must not be.
 *
 * Correct peers never send the following. These messages had no effect; even their term was ignored:
 *
 * - `unknown-type`: this version does not know the type.
 * - `malformed`: a number is not an unsigned integer below 2^52, or a required field is missing.
 * - `entries-out-of-order`: entries have gaps, decreasing terms, or a term above that of the message.
 * - `malformed-snapshot`: a snapshot has no index or term, or an impossible configuration.
 * - `malformed-conf-change`: a forwarded membership change cannot be decoded.
 *
 * These contradict what is known to be committed. Their term may have been adopted:
 *
 * - `commit-beyond-log`: the leader says that more of this log is committed than exists, so this log was lost or
 *   truncated.
 * - `beyond-log`: an acknowledgement of entries or reads that were never sent.
 */
export type StepResult =
  | 'ok'
  | 'proposal-dropped'
  | 'peer-not-found'
  | 'local-message'
  | 'misrouted'
  | 'unknown-type'
  | 'malformed'
  | 'entries-out-of-order'
  | 'malformed-snapshot'
  | 'malformed-conf-change'
  | 'commit-beyond-log'
  | 'beyond-log';
