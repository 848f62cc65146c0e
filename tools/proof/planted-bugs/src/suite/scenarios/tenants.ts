import { type Peers, peersOf, RequestId } from '@flotilla/cluster/internal';
import type { SimulatedNode } from '@flotilla/simulator';
import { databaseSubject, deploySubject, FAILING_RELEASE, tenantSubject } from '@flotilla/simulator/internal';
import { expect, leads } from './scenario-run.js';
import type { Scenarios } from './scenario.js';

const BAD_DEPLOYS = 3;

// The scenarios that name a seed depend on the random pauses of runs, and not every seed has their races. If one of
// them misses its bug after a change of timing, try other seeds first.
export const TENANT_SCENARIOS: Scenarios = {
  // A leader comes back while its runs are still under way, and with connections that have missed changes. Then it
  // stays, so that commands are quick, and followers run stale queries on files that change.
  'tenants-leader-away-and-back': {
    subject: tenantSubject,
    seed: 5,
    faultsMs: 30_000,
    config: { compaction: { entries: 200 } },
    workload: { clients: 4, keys: 1 },
    async play(run) {
      const { leader, follower } = await run.roles(500);
      for (let round = 0; round < 95; round++) {
        const [from, to] = round % 2 === 0 ? [leader, follower] : [follower, leader];
        run.transfer(from, to);
        await run.wait(150);
      }
    },
  },
  // The subject's own client takes the backups, some of them slowly.
  'databases-are-backed-up': {
    subject: databaseSubject,
    faultsMs: 8_000,
    config: { numGroups: 2, compaction: { entries: 200 } },
    workload: { clients: 3, pauseMs: 50 },
    play: () => Promise.resolve(),
  },
  // The subject's own operator deploys the releases. No fault is needed.
  'tenants-get-releases': {
    subject: deploySubject,
    seed: 4,
    faultsMs: 25_000,
    config: { numGroups: 2, compaction: { entries: 200 } },
    play: () => Promise.resolve(),
  },
  // The operator restarts one member after another with a bad release, and takes it back. Each restarted member is made
  // the leader at once, and its questions about releases fail. So it gets the calls of the others while it knows none
  // of their releases.
  'leader-refuses-its-release': {
    subject: () => deploySubject(Array.from({ length: BAD_DEPLOYS }, () => FAILING_RELEASE)),
    faultsMs: 12_000,
    async play(run) {
      const lives = new Map(run.computers.map((computer) => [computer, computer.life]));
      const restarted = () => run.computers.find((computer) => computer.life !== lives.get(computer));
      while (await run.until(3_000, () => restarted() !== undefined)) {
        const member = restarted() as SimulatedNode;
        lives.set(member, member.life);
        await run.until(1_000, () => member.isUp && peersOf(member.node) !== undefined);
        const peers = peersOf(member.node);
        expect(peers !== undefined, `${member.name} has not started`);
        const answerAgain = failRequests(peers, RequestId.TenantRelease);
        for (let waitedMs = 0; waitedMs < 1_000; waitedMs += 20) {
          const leader = run.computers.find(leads);
          if (leader !== undefined && leader !== member) run.transfer(leader, member);
          await run.wait(20);
        }
        answerAgain();
      }
    },
  },
};

/** Fails a member's requests of one kind, until the result is called. Cut links would also stop its Raft messages. */
function failRequests(peers: Peers, id: number): () => void {
  const call = peers.call.bind(peers);
  peers.call = (node, kind, ...rest) =>
    kind.id === id ? Promise.reject(new Error('the request was lost')) : call(node, kind, ...rest);
  return () => void (peers.call = call);
}
