import type { ProblemKind } from './problem-kinds.js';

const FINISH_DEPLOY = 'Finish the deploy, or roll it back, so that all members run the same code.';

/**
 * For each kind of problem: what heals by itself, and what an operator can do. Callers without a token read these
 * texts, so they hold no data. None names `recover`, which only a verdict from all servers may advise.
 */
export const ADVICE: Readonly<Record<ProblemKind, string>> = {
  no_cluster: 'Start the servers, and check the addresses that they and this command were given.',
  two_clusters:
    'Keep clients away from the cluster that is not meant, and stop its servers. Two clusters cannot be merged.',
  no_quorum:
    'The other servers may be down, or only out of the reach of this one. Run "flotilla status", which asks all of them.',
  no_leader: 'An election ends by itself within seconds. If it does not, check the links in "flotilla status".',
  quota_exceeded: 'Delete data, add servers, or give this server more memory and a larger quota.',
  release_blocks_groups: 'Start one of these members with the stable release, or promote or reinstate its release.',
  connecting: 'Wait a few seconds. The other servers may well be serving.',
  node_unreachable: 'Start the server if it is down, or check the network to it. It catches up by itself.',
  node_not_ready: 'A server that starts becomes ready by itself. If it does not, its log says what it waits for.',
  storage: 'Free space on the disk, or mend it. If the data folder is lost, replace the server.',
  machine_stuck: 'Another replica leads meanwhile. Find out what the storage engine waits for, or restart this server.',
  replica_stopped: 'The server tries to reopen or rebuild the replica. If it stops again, mend the cause in its log.',
  replica_behind: 'The replica catches up by itself. Stop no other server until "flotilla health --strict" passes.',
  replica_stuck: 'The copy is tried again by itself. Check the disk of that server, and the link to it.',
  certificate_expired: 'Renew the certificate. The server loads the new files without a restart.',
  voters_missing: 'Bring the missing servers back, and stop no other server until then.',
  too_few_replicas: 'New replicas are made by themselves if servers have room. Otherwise add a server.',
  tenant_damaged: 'Bring back a server that has a good copy, or restore the tenant from a backup.',
  tenant_migration_failed: 'Mend the migration, or the rows that it fails on, and deploy again.',
  tenant_lacks_space:
    'Free space on the fullest disk, or enlarge it. Each migration then runs at the next call of its tenant.',
  release_refused: 'Mend what the check has refused and deploy again, or start the member with the former release.',
  single_server: 'Add servers, so that the data survives the loss of one. Until then, take backups.',
  endpoint: 'Start the server at that address, or take the address out of the endpoints.',
  node_replaced: 'Nothing is urgent: other servers have all of its replicas.',
  node_slow: 'The server gets leaders again by itself once it has recovered. Check its disk and its load.',
  node_cordoned: 'When the maintenance is over, run "flotilla members uncordon".',
  node_on_probation: 'The probation ends by itself. The log of that server says why it has failed.',
  move_failed: 'The move is tried again by itself. Check the disk of that server, and the link to it.',
  move_stalled: 'The move goes on by itself once its obstacle is gone. "flotilla status" names the obstacle.',
  no_space_for_replicas: 'The replicas are placed by themselves once there is space.',
  split_refused: 'The group serves as before. Mend the cause. If a command has asked for the split, repeat it.',
  split_leftovers:
    'Mend the cause. The deletion is tried again by itself. Backups of an engine wait until it has ended.',
  moves_paused: 'Resume the moves as soon as the reason for the pause has passed.',
  removal_blocked: 'The removal goes on by itself once its obstacle is gone. "flotilla members keep" cancels it.',
  quota_low: 'Delete data, add servers, or raise the quota before writes are refused.',
  disk_low: 'Free space on the disk, enlarge it, or add servers.',
  certificate: 'Renew the certificate before it expires. The server loads the new files without a restart.',
  release: 'Finish the rolling upgrade, one server at a time.',
  labels: 'Correct the labels or the leader preference in the settings of these servers, and restart them in turn.',
  failure_domain: 'Add servers in other failure domains. The replicas spread by themselves.',
  timers_overdue: 'Timers catch up by themselves once their leader can run them. Check its load, and its release.',
  outbox_stuck: 'The work is tried again by itself. "flotilla machine work" shows its last error.',
  outbox_parked: 'Mend what kills the process. Then run "flotilla machine retry" or "flotilla machine drop".',
  outbox_failed:
    'See "flotilla machine work --state failed". Then run "flotilla machine retry" or "flotilla machine drop".',
  effects_paused: 'Leave the effects paused while the original cluster still runs, or they happen twice.',
  machines_differ: FINISH_DEPLOY,
  index_building: 'The build ends by itself. Until then, the index cannot be searched.',
  index_stuck: 'Deploy mended code, or free space. The build then goes on by itself.',
  tenant_slow: 'Look for a statement that lacks an index or a limit. "flotilla tenant top" shows the busiest tenants.',
  database_waiting: 'Finish the deploy, so that every member has the database.',
  release_withdrawn: 'Start these members with the stable release.',
  releases_mixed: FINISH_DEPLOY,
  database_retired: 'Run the database again, or remove its tenants if it is retired for good.',
  group_too_large: 'Split the group with "flotilla split".',
  backup_failing: 'The backup is tried again by itself. Check the folder or the bucket, and the right to write there.',
  backup_overdue: 'Run "flotilla backup now", which says why no point is taken.',
  backup_not_shared: 'Give all members the same place for backups, and the same encryption key.',
  backup_damaged: 'Find out what changes or deletes the objects. Then run "flotilla backup now".',
  backup_not_pruned: 'Give the members the right to delete in the folder or the bucket.',
  backup_dropped: 'Until backups run again, newer writes are in no backup.',
};
