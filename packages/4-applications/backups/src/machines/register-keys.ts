import { equals } from '@flotilla/bytes';
import { pause, untilAborted } from '@flotilla/client/internal';
import { notReady, timedOut } from '@flotilla/errors/internal';
import { METADATA_GROUP } from '@flotilla/routing';
import { delay, withDeadline } from '@flotilla/runtime';
import { LOCK_TTL_MS, type LockedKeys, type RecordKeys } from '../schedule/record-keys.js';
import { READ_RECORD } from './machine-requests.js';
import type { MemberCalls } from './member-calls.js';
import { encodeRegister, type Register } from './record-machine.js';

/** The holder renews the lock, and the other members look at it, at these intervals (ms). */
const RENEW_MS = LOCK_TTL_MS / 3;
const POLL_MS = 1_000;
const RETRY_MS = 200;

/** The keys in the `RecordMachine` of group 0. Clocks only decide when the lock is taken over; versions fence. */
export class RegisterKeys implements RecordKeys {
  readonly #calls: MemberCalls;

  constructor(calls: MemberCalls) {
    this.#calls = calls;
  }

  get clusterId(): string {
    return this.#calls.node.clusterId ?? '';
  }

  read(signal: AbortSignal): Promise<Register> {
    const calls = this.#calls;
    return retried(calls, signal, () => calls.ask(calls.leaderOf(METADATA_GROUP), READ_RECORD, undefined, signal));
  }

  async get(key: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return (await this.read(signal)).values.get(key);
  }

  async put(key: string, value: Uint8Array, signal: AbortSignal): Promise<void> {
    const { version, values } = await this.read(signal);
    const next = { version: version + 1, holder: 0, values: new Map(values).set(key, value) };
    if (!(await replace(this.#calls, next, signal))) throw notReady('a member has begun to write backups');
  }

  async lock(signal: AbortSignal): Promise<LockedKeys> {
    const { node, runtime } = this.#calls;
    for (let seen = { version: -1, atMs: 0 }; ; await delay(runtime, POLL_MS, signal)) {
      const { version, holder, values } = await this.read(signal);
      if (version !== seen.version) seen = { version, atMs: runtime.now() };
      // This member asks only while it does not write, so its own id is a leftover.
      if (holder !== 0 && holder !== node.nodeId && runtime.now() < seen.atMs + LOCK_TTL_MS) continue;
      const taken = { version: version + 1, holder: node.nodeId, values };
      if (await replace(this.#calls, taken, signal)) return new RegisterLock(this.#calls, taken);
    }
  }
}

class RegisterLock implements LockedKeys {
  readonly #calls: MemberCalls;
  readonly #lost = new AbortController();
  /** Each change builds on the one before. After a failure, all later ones fail too. */
  #latest: Promise<Register>;

  constructor(calls: MemberCalls, taken: Register) {
    this.#calls = calls;
    this.#latest = Promise.resolve(taken);
    void this.#keepRenewing();
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  put(key: string, value: Uint8Array, signal: AbortSignal): Promise<unknown> {
    const changed = this.#change(({ values }) => ({ values: new Map(values).set(key, value) }));
    return untilAborted(changed, signal);
  }

  delete(key: string, signal: AbortSignal): Promise<unknown> {
    const changed = this.#change(({ values }) => ({ values: new Map([...values].filter(([each]) => each !== key)) }));
    return untilAborted(changed, signal);
  }

  /** Never rejects. After a failure, the lock expires. */
  async release(): Promise<void> {
    await this.#change(() => ({ holder: 0 })).catch(() => undefined);
    this.#lost.abort(lockLost());
  }

  async #keepRenewing(): Promise<void> {
    while (!this.signal.aborted) {
      await pause(this.#calls.runtime, RENEW_MS, this.signal);
      await this.#change(() => ({})).catch(() => undefined);
    }
  }

  #change(changesOf: (current: Register) => Partial<Register>): Promise<Register> {
    this.#latest = this.#latest.then(async (current) => {
      const next = { ...current, ...changesOf(current), version: current.version + 1 };
      if (current.holder !== 0 && (await replace(this.#calls, next, this.signal))) return next;
      throw lockLost();
    });
    this.#latest.catch((error: unknown) => this.#lost.abort(error));
    return this.#latest;
  }
}

/** Resolves to false if another member has changed the register first. */
async function replace(calls: MemberCalls, next: Register, signal: AbortSignal): Promise<boolean> {
  const command = encodeRegister(next);
  const deadline = { ms: RENEW_MS, signal, expired: () => timedOut('changing the record of the backups', RENEW_MS) };
  const propose = (): Promise<{ readonly result: Uint8Array }> =>
    withDeadline(calls.runtime, deadline, (ends) => calls.node.metadata.propose(command, { signal: ends }));
  return equals((await retried(calls, signal, propose)).result, command);
}

/** Outlasts an election in group 0. */
async function retried<T>({ runtime, node }: MemberCalls, signal: AbortSignal, call: () => Promise<T>): Promise<T> {
  for (const endsAt = runtime.now() + LOCK_TTL_MS; ; await delay(runtime, RETRY_MS, signal)) {
    try {
      return await call();
    } catch (error) {
      if (runtime.now() >= endsAt || node.lifecycle.phase === 'stopping') throw error;
    }
  }
}

function lockLost(): Error {
  return notReady('this member no longer has the lock of the backups');
}
