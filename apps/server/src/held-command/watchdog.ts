import type { Lock } from '@flotilla/client';
import type { CommandProcesses } from './command-processes.js';
import { sendSignal, startShell } from './shell.js';

/** The longest time between SIGTERM and SIGKILL, in ms. */
const GRACE_MAX_MS = 5_000;
/** The time between SIGTERM and SIGKILL, as a part of the time to live. */
const GRACE = 0.1;
/** SIGKILL comes this part of the time to live before the client counts the lock as lost and releases it. */
const MARGIN = 0.05;
/** The longest time between two checks of the lock, in ms. */
const POLL_MAX_MS = 250;
/** A deadline that moved by less has only been rounded differently, in ms. */
const MOVED_MS = 20;

/**
 * Sends SIGTERM after `$4` seconds, or when its input ends because `flotilla` has died. Sends SIGKILL after `$5`
 * seconds, until no process is left or it is clear that some cannot be killed.
 */
const SCRIPT = `
trap '' HUP INT QUIT TERM PIPE
signal() { scan; [ "$known" ] && for each in $known; do kill -s "$1" "\${each%%:*}" || :; done; }
exec 3<&0
sleep "$4" & until_term=$!
sleep "$5" & until_kill=$!
{ read -r _ <&3; kill -s KILL $until_term; sleep ${GRACE_MAX_MS / 1_000}; kill -s KILL $until_kill; } &
wait $until_term
echo stopping
signal TERM
wait $until_kill
rounds=0
while [ $((rounds += 1)) -le 100 ] && signal KILL; do sleep 0.01; done
kill -s KILL -- -$$
`;

type Expiring = Pick<Lock, 'signal' | 'remainingMs'>;

/** A countdown to SIGTERM and SIGKILL. */
interface Countdown {
  cancel(): void;
  /** Resolves when it was cancelled or has done all it can. */
  readonly ended: Promise<unknown>;
}

/**
 * Ends the processes of a command before its lock can expire. The countdown runs in a process of its own, so it also
 * works if `flotilla` is stopped, blocked or killed. Each keep-alive replaces that process with a new one.
 */
export class Watchdog implements AsyncDisposable {
  readonly #lock: Expiring;
  readonly #processes: CommandProcesses;
  readonly #canScan: boolean;
  readonly #graceMs: number;
  readonly #marginMs: number;
  readonly #stopping = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #countdown: Countdown | undefined;
  /** When SIGKILL is due, by the wall clock: timers do not count the time that a computer is suspended. */
  #killAt = 0;
  #hasFinished = false;

  /** @param canScan Whether `processes` can be listed. If not, timers of this process guard the first process. */
  constructor(lock: Expiring, ttlMs: number, processes: CommandProcesses, canScan: boolean) {
    this.#lock = lock;
    this.#processes = processes;
    this.#canScan = canScan;
    this.#graceMs = Math.min(ttlMs * GRACE, GRACE_MAX_MS);
    this.#marginMs = ttlMs * MARGIN;
    this.#timer = setInterval(() => this.#check(), Math.min(this.#marginMs, POLL_MAX_MS));
    lock.signal.addEventListener('abort', this.#onLoss);
  }

  /** Aborts, with the cause, when the command is being stopped. That is never taken back. */
  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** The command was stopped, and whatever still runs cannot be killed. */
  get hasFinished(): boolean {
    return this.#hasFinished;
  }

  /** Whether the lock lasts long enough to start a command. After an outage it may need a keep-alive first. */
  get hasTime(): boolean {
    return this.#lock.remainingMs > 2 * (this.#marginMs + this.#graceMs);
  }

  /** Starts the countdown again, with the time that the lock has left and the processes that are known now. */
  arm(): void {
    const killInMs = this.#lock.remainingMs - this.#marginMs;
    if (!this.stopping.aborted) this.#start(killInMs - this.#graceMs, killInMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    this.#lock.signal.removeEventListener('abort', this.#onLoss);
    const countdown = this.#countdown;
    this.#countdown = undefined;
    countdown?.cancel();
    await countdown?.ended;
  }

  #check(): void {
    const killAt = Date.now() + this.#lock.remainingMs - this.#marginMs;
    if (this.#countdown !== undefined && Math.abs(killAt - this.#killAt) > MOVED_MS) this.arm();
  }

  readonly #onLoss = (): void => this.#stopNow(this.#lock.signal.reason);

  #stopNow(cause: unknown): void {
    if (this.stopping.aborted) return;
    if (this.#countdown !== undefined) this.#start(0, Math.min(this.#graceMs, this.#killAt - Date.now()));
    // Last, because a listener may block on a full pipe.
    this.#stopping.abort(cause);
  }

  #start(termInMs: number, killInMs: number): void {
    const previous = this.#countdown;
    const onTerm = (): void => {
      const cause = new Error('the lock was not kept alive in time, and is about to expire');
      // A countdown that was replaced too late has left its work half done.
      if (this.#countdown === countdown) this.#stopping.abort(cause);
      else this.#stopNow(cause);
    };
    const times = [Math.max(0, termInMs), Math.max(0, killInMs)] as const;
    // Before the shell starts. On a busy computer that takes so long that the deadline would seem to have moved, and
    // each check would start another countdown, with a SIGTERM of its own.
    this.#killAt = Date.now() + killInMs;
    const countdown: Countdown = this.#inShell(times, onTerm) ?? this.#inThisProcess(times, onTerm);
    this.#countdown = countdown;
    previous?.cancel();
    void countdown.ended.then(() => {
      if (this.#countdown !== countdown) return;
      // If it has not finished, it was killed, and the next check starts another one.
      this.#hasFinished = this.stopping.aborted;
      this.#killAt = 0;
    });
  }

  #inShell(timesMs: readonly number[], onTerm: () => void): Countdown | undefined {
    const { scanScript, scanArguments } = this.#processes;
    const seconds = timesMs.map((ms) => (ms / 1_000).toFixed(3));
    const shell = this.#canScan ? startShell(scanScript + SCRIPT, [...scanArguments, ...seconds], 'own') : undefined;
    if (shell === undefined) return undefined;
    shell.child.stdout.once('data', onTerm);
    // The script and its timers share the output. While that is open, no other process group can get their id.
    let isOpen = true;
    const ended = shell.succeeded.then(() => (isOpen = false));
    const cancel = (): void => {
      if (isOpen) sendSignal(-shell.pid, 'SIGKILL');
    };
    shell.child.once('exit', cancel);
    return { cancel, ended };
  }

  #inThisProcess([termInMs, killInMs]: readonly [number, number], onTerm: () => void): Countdown {
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const after = (ms: number, action: () => void): NodeJS.Timeout => setTimeout(action, Math.min(ms, 2 ** 31 - 1));
    const timers = [
      after(termInMs, () => (onTerm(), this.#processes.signalChild('SIGTERM'))),
      after(killInMs, () => (this.#processes.signalChild('SIGKILL'), resolve())),
    ];
    return { cancel: () => (timers.forEach(clearTimeout), resolve()), ended };
  }
}
