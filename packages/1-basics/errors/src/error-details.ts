/** Every error code with its typed details, its causes and its remedy. */
export interface ErrorDetails {
  /**
   * Leadership moved, or the client's leader hint is stale. `leader` and `address` name the leader of `group` if this
   * node knows it.
   *
   * What to do: Ask the named leader. If none is named, wait briefly and ask another member. The client does this
   * itself.
   */
  NotLeader: { readonly group: number; readonly leader?: number; readonly address?: string };
  /**
   * The client's routing table is stale: `vshard` has moved, to the group `hint` if that is known.
   *
   * What to do: Fetch the routing table again and ask the new owner. The client does this itself.
   */
  WrongOwner: { readonly vshard: number; readonly hint?: number };
  /**
   * `vshard` is outside 0 to 1023, or the node has not started yet and its routing table is empty.
   *
   * What to do: Check the number. If it is in range, wait until the node is ready.
   */
  VShardNotMapped: { readonly vshard: number };
  /**
   * `group` does not exist, was removed, or is on other nodes.
   *
   * What to do: Look the group up in the routing table (`flotilla groups`) and ask one of its members.
   */
  GroupNotFound: { readonly group: number };
  /**
   * The replica of `group` on this node has stopped, before or during the call. `reason` names the cause: the replica
   * was removed from this node, its state machine threw, or an invariant was violated. The other groups of the node
   * keep running. Other members may still apply a proposal that was in flight. A request that was refused immediately
   * has the outcome `definite`.
   *
   * What to do: After a removal, ask another member. After a failure, read the node's log, fix the cause and restart
   * the node; it continues from its last snapshot.
   */
  GroupStopped: { readonly group: number; readonly reason: string };
  /**
   * The proposal did not enter the log of `group`, or another entry replaced it there. `reason` names the cause: there
   * is no leader, a membership change met a leadership transfer, there are too many uncommitted bytes, or an entry of
   * another term was committed at its index.
   *
   * What to do: Propose it again; it was not applied.
   */
  ProposalDropped: { readonly group: number; readonly reason: string };
  /**
   * The proposal is in the log of the former leader of `group`, at `index` if that is known. This node cannot tell
   * whether the new leader has it.
   *
   * What to do: With a session, send the command again with the same sequence number: it is applied once. Without a
   * session, read first, then decide.
   */
  ProposalOutcomeUnknown: { readonly group: number; readonly index?: number };
  /**
   * An earlier change of `group` has not been applied yet. A group makes one change at a time; a change that is
   * proposed too early becomes an empty entry.
   *
   * What to do: Wait until the earlier change is applied, then propose again.
   */
  ConfChangeInProgress: { readonly group: number };
  /**
   * `reason` says why it does not fit the current configuration of `group`: the node is unknown, the node is already a
   * member, or the change removes the last voter.
   *
   * What to do: Look at the members of the group (`flotilla groups`) and correct the change.
   */
  ConfChangeInvalid: { readonly group: number; readonly reason: string };
  /**
   * Removing or replacing `node` was refused; nothing was changed. `group` needs `required` voters but would have only
   * `voters`, and no other node can take the place.
   *
   * What to do: Add a node first (`flotilla members add`), or name the replacement (`flotilla members replace`). A
   * repair (docs/reference/disaster-recovery.md) or a change of the replication factor is refused with this code too,
   * and its message says why. If the change waits for a node to be upgraded, `heldBackBy` names that node.
   */
  UnsafeMembershipChange: {
    readonly node: number;
    readonly group: number;
    readonly voters: number;
    readonly required: number;
    readonly heldBackBy?: number;
  };
  /**
   * The node that was asked can reach only `reachable` of the `voters` voters of `group`. A majority is needed. A
   * command that was sent earlier may still be applied when voters return. A request that was refused has the outcome
   * `definite`.
   *
   * What to do: Restart the missing voters, or repair the network between them. Clients retry until their deadline and
   * then reject with `Timeout`, with this error as cause. Stale reads (`consistency: 'stale'`) keep working. If the
   * voters are lost for good, see docs/reference/disaster-recovery.md.
   */
  QuorumLost: { readonly group: number; readonly reachable: number; readonly voters: number };
  /**
   * The queue `resource` has reached its limit of `limit`. Limits keep a slow disk or peer from filling the memory.
   * With a token, `resource` may name a limit of its subject. If that is a rate, the request fits after `retryAfterMs`.
   * A group that is being copied to another member refuses its heaviest writers too.
   *
   * What to do: Send less and try again. The client waits by itself, unless that would take longer than its timeout.
   */
  Overloaded: { readonly resource: string; readonly limit: number; readonly retryAfterMs?: number };
  /**
   * `session` was idle for too long, or was opened in another cluster. Its record of applied commands is gone. This
   * attempt was not applied, but an earlier attempt of the same command may have been.
   *
   * What to do: Read to find out whether the last command was applied. The client opens a new session by itself.
   */
  SessionExpired: { readonly session: string };
  /**
   * A lease is gone, and with it every key that was attached to it. A lock, an election or a registration that stood on
   * it is lost. `lease` was revoked, or its owner did not keep it alive for its time to live: the owner was stopped,
   * paused or cut off. If `lock` rejects with the outcome `unknown`, its callback has run, but maybe not alone.
   *
   * What to do: Stop what the lease protected, then take the lock, or grant a lease, again.
   */
  LeaseExpired: { readonly lease: number };
  /**
   * A watch, a scan or a lock was using a named keyspace (docs/guide/keys.md) when it was dropped. The keyspace with
   * the id `keyspace` and all its keys are gone. Its name may stand for a new keyspace by now.
   *
   * What to do: Start again. The first write creates a new, empty keyspace of that name.
   */
  KeyspaceDropped: { readonly keyspace: number };
  /**
   * The request was refused as a whole. Nothing was read or written. `action` is outside the grants of the token, or
   * the role of the certificate (docs/guide/security.md). A range must lie within one grant, and a condition or a
   * previous value needs `read`. For a token, `grant` is the JSON of the first grant that the request lacks, as
   * `signToken` takes it. It is missing if no grant allows the request, or if it has over 160 characters.
   *
   * What to do: Ask for less, or get a token or certificate that allows it.
   */
  PermissionDenied: { readonly action: string; readonly grant?: string };
  /**
   * The disk operation `operation` failed, on the file `path` if it concerned one. The state of a disk after a failed
   * write is unknown, so the node closes its connections and stops; its leaderships move to other nodes. The write may
   * have reached the disk or other members before the failure.
   *
   * What to do: Check the disk and the system log, then restart the node. If the disk is lost, replace the node
   * (`flotilla members replace`).
   */
  StorageFailed: { readonly operation: string; readonly path?: string };
  /**
   * `reason` describes the damage in `path` at byte `offset`. An incomplete last write is repaired silently. Anything
   * else is damage, and a node that continued could break promises it has made to other nodes.
   *
   * What to do: Do not delete parts by hand. If only a snapshot or a machine's own files are damaged, the replica is
   * rebuilt from a peer. If the node ends, replace it (`flotilla members replace`). Keep the folder to examine the
   * disk.
   */
  StorageCorrupt: { readonly path: string; readonly offset: number; readonly reason: string };
  /**
   * Another process holds the lock of `path`.
   *
   * What to do: Stop the other process, or give this one its own folder. The system releases the lock of a process that
   * has died.
   */
  StorageLocked: { readonly path: string };
  /**
   * The next log segment could not be reserved (`path`, if known). Acknowledged data is safe, and reserved space lets
   * compaction still run. A running node acknowledges nothing and sends nothing, so that its leaderships move to other
   * nodes.
   *
   * What to do: Free some space. A running node tries again every half second and continues by itself. Restart a node
   * that could not start.
   */
  StorageFull: { readonly path?: string };
  /**
   * A write that adds data was refused before it entered the log. Or a removal, replacement, migration or replication
   * factor was refused, because a replica would not fit (docs/reference/placement.md); `used` then includes it. The
   * node's data takes `used` bytes of memory and its quota is `limit`. `quota` names the limit: `heap` (the engine's
   * heap), `memory` (the container or computer), `data` (the setting `quotaBytes`) or `visitors` (the setting
   * `visitorQuotaBytes`, which stops only holders of tokens). `node` is the member without room, if it is not the one
   * that answered. Without the quota the server would run out of memory, and again at each restart.
   *
   * What to do: Delete keys; deletes, compactions and reads keep working. Writes are accepted again once a tenth of the
   * quota is free. To store more data, give the servers more memory (docs/reference/limits.md).
   */
  QuotaExceeded: { readonly quota: string; readonly used: number; readonly limit: number; readonly node?: number };
  /**
   * This side supports `ours`; the other side, the file or the message has `theirs`.
   *
   * What to do: Upgrade the older side. In a rolling upgrade, do not skip versions.
   */
  IncompatibleVersion: { readonly ours: string; readonly theirs: string };
  /**
   * This node belongs to the cluster `ours`, the other side to `theirs`: an address was reused, or a seed points to
   * another cluster. Or the cluster was recovered (docs/reference/disaster-recovery.md) without this member; the
   * message says so.
   *
   * What to do: Correct the seeds or endpoints. A client refuses endpoints of two clusters, and fails with this error
   * once all nodes belong to another cluster. A node never changes its cluster: to move a computer, or to bring back a
   * member that a recovery left behind, start it with an empty data folder.
   */
  WrongCluster: { readonly ours: string; readonly theirs: string };
  /**
   * The cluster knows `node` with a different disk: its disk was wiped or swapped. It must not vote without the
   * promises stored on the old disk. Or a second server was started with a copy of its data folder: then the one that
   * was started first is refused. Or it was removed from the cluster: then `state` is `decommissioned`.
   *
   * What to do: Let it join under a new id, then run `flotilla members replace OLD NEW`. If there are two copies, keep
   * one of them.
   */
  UnknownIncarnation: { readonly node: number; readonly state?: string };
  /**
   * The id `node` belongs, or once belonged, to another node. Ids are never reused.
   *
   * What to do: Give the node another id, or none: then the cluster chooses one.
   */
  NodeIdCollision: { readonly node: number };
  /**
   * `reason` names the cause. A token is missing, expired, revoked, or signed with a key that the cluster does not
   * have. Or a certificate is missing, not trusted, not pinned or revoked. Or a plain connection came from another
   * machine. `awaits` is `token` or `certificate` if a routine renewal of that would end the refusal.
   *
   * What to do: For a token, sign a new one, and check `flotilla token key list` and the signer's clock. For
   * certificates, check `flotilla cert show`, `flotilla members list --json`, and the log of the side that refused. If
   * you changed a node's key on purpose, pin the new one with `flotilla members pin`. `revoked` is the pin or
   * the SPIFFE id of a certificate that was revoked, or is bound to a removed node.
   */
  Unauthorized: { readonly reason: string; readonly awaits?: string; readonly revoked?: string };
  /**
   * Its epoch `received` is below `current`: another leader has been elected since.
   *
   * What to do: Nothing; the current leader sends its own commands. If the error persists, look for a node that cannot
   * reach group 0.
   */
  StaleEpoch: { readonly current: number; readonly received: number };
  /**
   * Its data folder is empty and no seed is configured, so it can neither restart, nor found a cluster, nor join one.
   *
   * What to do: Configure seeds. For a new one-node cluster, use the node's own address.
   */
  JoinNoSeeds: Record<string, never>;
  /**
   * All `attempts` attempts failed; the cause of this error is the last failure. With `existingCluster`, a node that
   * has no seed but itself has no other node to ask.
   *
   * What to do: Read the cause. Check that the seeds are running and reachable from here, and that the data disk is
   * mounted if the node had data. Then start the node again.
   */
  JoinExhausted: { readonly attempts: number };
  /**
   * The node `by` gave the `reason`.
   *
   * What to do: Correct what the reason names, then start the node again.
   */
  JoinRejected: { readonly by: string; readonly reason: string };
  /**
   * `from` runs another version, or is not a Flotilla node. The request may have been carried out.
   *
   * What to do: Check the address and the versions.
   */
  UnexpectedResponse: { readonly from: string };
  /**
   * `reason` names the cause: it is starting or joining, or it knows no leader of group 0.
   *
   * What to do: Try again shortly, or ask another node. `/readyz?verbose` names the failing check.
   */
  NotReady: { readonly reason: string };
  /**
   * `reason` says what is wrong with the value of `key`. If the key is unknown, `nearest` is the most similar known
   * one.
   *
   * What to do: Correct the value. `flotilla serve --help` lists all keys.
   */
  InvalidConfig: { readonly key: string; readonly reason: string; readonly nearest?: string };
  /**
   * `argument` breaks a rule; `reason` has the rule and the value, such as `must be a positive number of milliseconds,
   * got -5`.
   *
   * What to do: Correct the argument.
   */
  InvalidArgument: { readonly argument: string; readonly reason: string };
  /**
   * The limit `limit` is `maximum`; the size is at least `actual` (docs/reference/limits.md).
   *
   * What to do: Make it smaller (split values, read ranges page by page), or raise the limit on all nodes if it is
   * configurable. Delete a large range with `delete`, outside a transaction.
   */
  LimitExceeded: { readonly limit: string; readonly maximum: number; readonly actual: number };
  /**
   * The bytes violate the protocol (docs/internals/wire-protocol.md); `reason` says how.
   *
   * What to do: Usually nothing: the connection is closed and dialled again. If the error persists, one side has a bug
   * or a middlebox changes bytes. Report it with the reason.
   */
  MalformedFrame: { readonly reason: string };
  /**
   * Nothing answers at `address`: the process is down, the port is wrong, or the network is interrupted.
   *
   * What to do: Check the address, the process and the network.
   */
  Unreachable: { readonly address: string };
  /**
   * The connection to `address` closed before the answer arrived. The other side stopped or crashed, or the network
   * failed. The request may have been carried out. A request that was never sent has the outcome `definite`.
   *
   * What to do: With a session, the client sends the command again by itself. Without a session, read first, then
   * decide.
   */
  ConnectionClosed: { readonly address: string };
  /**
   * The node cannot listen on `address`. Another process is listening on it.
   *
   * What to do: Stop that process, or configure another port. Port 0 picks a free one.
   */
  AddressInUse: { readonly address: string };
  /**
   * `operation` took longer than `ms` milliseconds. The other side is slow, stopped or unreachable, or the group has no
   * leader. The error's `cause` says what was missing.
   *
   * What to do: If the outcome is `unknown`, the write may still be applied, so repeat it only if that is harmless
   * (docs/reference/guarantees.md). If timeouts are frequent, compare them with the election timeout and the latency of
   * the disk.
   */
  Timeout: { readonly operation: string; readonly ms: number };
  /**
   * The AbortSignal of the call was aborted.
   *
   * What to do: Nothing. A command that was already sent may still be applied.
   */
  Aborted: Record<string, never>;
  /**
   * `stop()` or `close()` was called, or the process was told to exit.
   *
   * What to do: Ask another node. A command that was already sent may still be applied.
   */
  Shutdown: Record<string, never>;
  /**
   * `revision` is older than `compactRevision`; history before that revision has been deleted.
   *
   * What to do: Read the current state, then continue from its revision.
   */
  Compacted: { readonly revision: number; readonly compactRevision: number };
  /**
   * `revision` does not exist yet; the group is at `currentRevision`. The revision comes from another group or cluster,
   * or this replica lags.
   *
   * What to do: Read without a revision, or from the leader.
   */
  FutureRevision: { readonly revision: number; readonly currentRevision: number };
  /**
   * Its keys are in the different vShards `first` and `second`. Keyspace 0 is spread over all vShards, and a
   * transaction runs within one.
   *
   * What to do: Keep the keys in a named keyspace (docs/guide/keys.md), such as `client.keyspace('orders')`. It lives
   * in one group and never splits. For more data than one group holds, give the keys of each transaction the same hash
   * tag, such as `{user:7}/name` and `{user:7}/mail`.
   */
  TxnSpansVShards: { readonly first: number; readonly second: number };
  /**
   * `update` wrote nothing, or a read with `atomic: true` found no moment to show. In each of its `attempts`, another
   * writer changed `key` between the read and the write, or changed the range that begins at `key`.
   *
   * What to do: Call it again, raise `attemptsMax`, or make `change` quicker. For a number use `add`, which never
   * conflicts. For slow changes take a lock. For an atomic read, use a smaller range or a named keyspace.
   */
  Conflict: { readonly key: string; readonly attempts: number };
  /**
   * The value of `key` is not JSON, has a part that JSON cannot hold, or does not match the schema. `path` names the
   * part, such as `lines[2].price`, and `reason` the problem. The cause has all issues that a schema found.
   *
   * What to do: Correct the value or the schema. A plain `get` reads any stored value.
   */
  InvalidValue: { readonly key: string; readonly path: string; readonly reason: string };
  /**
   * The cursor is damaged, or belongs to a different range; `reason` says which.
   *
   * What to do: Pass a cursor back unchanged, with the range it came from, or start without one.
   */
  CursorInvalid: { readonly reason: string };
  /**
   * There is a bug in Flotilla or in a state machine, or a newer version sent an error code that this version does not
   * know. `reason` describes it, and the cause is what was thrown.
   *
   * What to do: Report it with the reason and the node's log.
   */
  Internal: { readonly reason: string };
}
