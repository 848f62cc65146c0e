/**
 * Long tests of parts that rarely change. `.ci/run` has a quick test of each part, and a rotating share of these. They
 * run in `npm run test:full`, in `npm run check` when their part has changed, and whenever the command line names them.
 */
export const NIGHTLY_TESTS: readonly string[] = [
  // CI keeps playground and console.
  'apps/playground/e2e/{accessibility,background,beyond-loopback,engines,member,simulation}.test.ts',
  // CI keeps keys-documented, backup-documented, tls, locks, members and deployment-files.
  'apps/server/e2e/{certificates,growing,pages,repair}-documented.test.ts',
  'apps/server/e2e/{certificates,kubernetes,lock-command,memory,slow-links,spiffe}.test.ts',
  // CI keeps upgrade, library-upgrade and quic.
  'apps/server/e2e/{sqlite-upgrade,quic-upgrade,mixed-transports}.test.ts',
  'packages/4-applications/sqlite/test/beside-plain-sqlite.slow.test.ts',
  // CI keeps streamed-snapshots and the members on small disks of tenant-room.
  'packages/6-entry/flotilla/e2e/full-disks.test.ts',
  // CI keeps rooms.
  'examples/rooms/{faults,host,sync}.test.ts',
  // CI keeps the nemesis of tenants.
  'tools/proof/process-nemesis/e2e/{http,nemesis}.test.ts',
  // CI keeps simulate, the subjects of tenants and deploys, and its step `simulator`.
  'packages/5-proof/simulator/src/{abandoned-leases,elections,faults,graphs,lasting-faults,machines,slow-links}/*.slow.*',
  'packages/5-proof/simulator/src/subjects/{backup-subject,disk-subject,machine-subject,restored-copy,search-subject,subject}.slow.test.ts',
  'tools/proof/simulate/test/engines.slow.node.test.ts',
];
