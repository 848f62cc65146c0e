// An erasure rewrites states, and their old values count for the quota until they are compacted. A quota that is full
// for a moment refuses writes until a tenth of it is free, which may be never. So before each step, a leader claims the
// space on all replicas of its group.
import { type MemberServices, Semaphore } from '@flotilla/cluster/internal';
import type { ErrorCode } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import type { EndpointContext } from '../endpoint/endpoint-context.js';
import type { RewriteBudget } from '../state-machine/call-handler.js';
import { CLAIM_QUOTA, type ClaimAnswer, type QuotaClaim } from './erasure-requests.js';
import { QuotaClaims } from './quota-claims.js';

/** A step takes this part of the quota, and at most that many bytes. */
const STEP = { share: 1 / 512, bytesMax: 1_048_576 };
/** A member gets this long to answer a claim. One that does not is left out, as it is by any write (ms). */
const ANSWER_MS = 5_000;
/** After this long without claims, a member catches up again. Retries, up to `ANSWER_MS` apart, come sooner (ms). */
const FIRST_CLAIM_MS = 10_000;
/** The least pause before a claim is repeated. Meanwhile the followers free what was compacted (ms). */
const PAUSE_MS = 200;
/** A replica without a leader asks at least this often how far it is behind (ms). */
const READ_PAUSE_MS_MAX = 3_200;
/** A step is given up after this many refusals that no other leader has caused. */
const REFUSALS_MAX = 3;

/** Lets the groups of a node take turns at rewriting, each within the quota of all its replicas. */
export class RewriteBudgets {
  readonly #context: EndpointContext;
  readonly #services: MemberServices | undefined;
  readonly #stopped: AbortSignal;
  readonly #claims: QuotaClaims;
  readonly #oneAtATime = new Semaphore(1);
  /** When a leader last claimed space on this node. */
  #askedAt = -Infinity;
  /** The members that have not answered this node's last claim. */
  readonly #silent = new Set<number>();

  constructor(context: EndpointContext, services: MemberServices | undefined, stopped: AbortSignal) {
    this.#context = context;
    this.#services = services;
    this.#stopped = stopped;
    this.#claims = new QuotaClaims(context.groups.quota, context.runtime);
    services?.serveRequests(CLAIM_QUOTA, async (claim) => this.#answer(claim, () => this.#catchUp(claim.group)));
  }

  /** @param compact Frees all history of the group */
  of(group: number, compact: () => Promise<void>, signal: AbortSignal): RewriteBudget {
    const { groups, runtime } = this.#context;
    const use: RewriteBudget['use'] = async (bytes, rewrite) => {
      for (let refusals = 0; ; await delay(runtime, PAUSE_MS * (1 + runtime.random()), signal)) {
        const answers = await this.#claim({ group, bytes, hasWritten: false });
        const isGranted = answers.every(({ fits }) => fits);
        try {
          if (isGranted) {
            await rewrite();
            if (answers.some(({ isTight }) => isTight)) await compact();
            return true;
          }
        } finally {
          await this.#claim({ group, bytes: 0, hasWritten: isGranted });
        }
        if (answers.every(({ fits, hasRivals }) => fits || hasRivals)) continue;
        if (++refusals === REFUSALS_MAX) return false;
        await compact();
      }
    };
    return {
      stepBytes: Math.min(STEP.bytesMax, STEP.share * groups.quota.lowestLimit),
      use: (bytes, rewrite) => this.#oneAtATime.run(() => use(bytes, rewrite)),
    };
  }

  #answer(claim: QuotaClaim, catchUp?: () => Promise<void>): ClaimAnswer {
    const { groups, runtime } = this.#context;
    if (groups.quota.lowestLimit === Infinity) return this.#claims.answer(claim);
    // The quota may still lack writes from before the erasure, in any group. Later steps need not wait for all groups.
    if (runtime.now() - this.#askedAt >= FIRST_CLAIM_MS)
      this.#claims.grantNothingUntilCaughtUp(groups.groups(), (group) => this.#catchUp(group));
    this.#askedAt = runtime.now();
    return this.#claims.answer(claim, catchUp);
  }

  /** Resolves when this node has applied all that the group has committed, or its replica has ended. */
  async #catchUp(group: number): Promise<void> {
    const { node, runtime } = this.#context;
    for (let pauseMs = PAUSE_MS; !this.#stopped.aborted; pauseMs = Math.min(2 * pauseMs, READ_PAUSE_MS_MAX)) {
      const failure = await new Promise<ErrorCode | undefined>((resolve) =>
        node.submitRead(group, { ready: () => resolve(undefined), failed: (_slot, { code }) => resolve(code) }, 0),
      );
      // During an election, the replica may be as far behind as ever.
      if (failure !== 'NotLeader' && failure !== 'Overloaded') return;
      await Promise.allSettled([delay(runtime, pauseMs, this.#stopped)]);
    }
  }

  /** Resolves to the answers of this node, and of the other replicas that give one. */
  async #claim(claim: QuotaClaim): Promise<ClaimAnswer[]> {
    const { node } = this.#context;
    const peers = this.#services?.peers;
    const own = this.#answer(claim);
    if (peers === undefined) return [own];
    const { voters = [], learners = [] } = node.routing().groups.get(claim.group) ?? {};
    // A member that pauses for an election timeout no longer counts as alive, but it will soon apply every step.
    const mayAnswer = (id: number): boolean => peers.isAlive(id) || (peers.isReachable(id) && !this.#silent.has(id));
    const ask = async (id: number): Promise<ClaimAnswer> => {
      this.#silent.add(id);
      const answer = await peers.call(id, CLAIM_QUOTA, claim, { timeoutMs: ANSWER_MS });
      this.#silent.delete(id);
      return answer;
    };
    const others = [...voters, ...learners].filter((id) => id !== node.nodeId && mayAnswer(id));
    const answers = await Promise.allSettled(others.map(ask));
    return [own, ...answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))];
  }
}
