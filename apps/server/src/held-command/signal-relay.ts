import type { CommandProcess, CommandProcesses } from './command-processes.js';
import { isRunning, sendSignal, type Shell, startShell } from './shell.js';

/** Signals that are meant for a whole job. */
const FOR_THE_JOB: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'];
/** Signals that only the command itself knows the meaning of. */
const FOR_THE_COMMAND: readonly NodeJS.Signals[] = ['SIGUSR1', 'SIGUSR2', 'SIGALRM'];
const RELAYED: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT'] : [...FOR_THE_JOB, ...FOR_THE_COMMAND];

/** Prints the name of each signal that it gets, and answers each line of input with a dot. */
const WITNESS = `
for name; do trap "echo $name; interrupted=1" "\${name#SIG}"; done
while :; do
  interrupted=
  if read -r _; then echo .; elif [ -z "$interrupted" ]; then exit; fi
done
`;

/**
 * Passes signals on to a command, unless it got them too. Ctrl-C and `kill -- -GROUP` reach the whole process group,
 * but Node does not tell where a signal came from. So a witness process in the group says whether it also got it.
 */
export class SignalRelay implements Disposable {
  /** Only background processes are left. */
  hasCommandEnded: boolean = false;
  readonly #processes: CommandProcesses;
  readonly #witness: Shell | undefined = startShell(WITNESS, RELAYED, 'same');
  readonly #witnessed = new Set<string>();
  /** Signals that are still to be passed on, oldest first. */
  readonly #pending: NodeJS.Signals[] = [];
  readonly #listeners = RELAYED.map((signal) => [signal, () => this.#receive(signal)] as const);
  #onAnswer: (() => void) | undefined;
  #relayed: Promise<void>;
  #received: NodeJS.Signals | undefined;
  #wasCtrlC = false;

  constructor(processes: CommandProcesses) {
    this.#processes = processes;
    this.#witness?.child.stdout.on('data', (text: string) => {
      for (const name of text.match(/SIG\w+/g) ?? []) this.#witnessed.add(name);
      if (text.includes('.')) this.#onAnswer?.();
    });
    this.#relayed = this.#askWitness();
    for (const [signal, listener] of this.#listeners) process.on(signal, listener);
  }

  /** The last signal that `flotilla` got. */
  get received(): NodeJS.Signals | undefined {
    return this.#received;
  }

  /** Whether the whole process group got SIGINT. */
  get wasCtrlC(): boolean {
    return this.#wasCtrlC;
  }

  /** Resolves when the witness is ready and all signals so far have been passed on. */
  async settled(): Promise<void> {
    await this.#relayed;
  }

  [Symbol.dispose](): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
    this.#signalWitness('SIGKILL');
  }

  #receive(signal: NodeJS.Signals): void {
    const { hasCommandEnded } = this;
    this.#received = signal;
    this.#pending.push(signal);
    this.#relayed = this.#relayed.then(() => this.#relay(signal, hasCommandEnded));
  }

  async #relay(signal: NodeJS.Signals, hasCommandEnded: boolean): Promise<void> {
    await this.#askWitness();
    // Without a witness, a SIGINT at a terminal is taken for Ctrl-C.
    const groupGotIt =
      this.#witness === undefined ? signal === 'SIGINT' && isAtTerminal() : this.#witnessed.has(signal);
    // The witness may have seen several signals of a kind as one.
    this.#pending.shift();
    if (!this.#pending.includes(signal)) this.#witnessed.delete(signal);
    this.#wasCtrlC ||= groupGotIt && signal === 'SIGINT';
    const running = await this.#processes.list();
    if (running === undefined) return groupGotIt ? undefined : this.#processes.signalChild(signal);
    // A shell starts background processes with SIGINT ignored.
    const sent = hasCommandEnded && signal === 'SIGINT' ? 'SIGTERM' : signal;
    const isMeant = ({ pid, isInOurGroup }: CommandProcess): boolean =>
      sent === 'SIGTERM' || pid === this.#processes.childPid || (isInOurGroup && FOR_THE_JOB.includes(sent));
    const hasIt = ({ isInOurGroup }: CommandProcess): boolean => groupGotIt && isInOurGroup && sent === signal;
    for (const each of running) if (isMeant(each) && !hasIt(each)) sendSignal(each.pid, sent);
  }

  /** A shell runs its traps before its next command, so the answer comes after the names of all earlier signals. */
  async #askWitness(): Promise<void> {
    if (this.#witness === undefined) return;
    const { child, succeeded } = this.#witness;
    const answered = new Promise<void>((resolve) => (this.#onAnswer = resolve));
    // The group may have been stopped, and only `flotilla` continued.
    this.#signalWitness('SIGCONT');
    child.stdin.write('\n');
    await Promise.race([answered, succeeded]);
  }

  /** On Deno, `child.kill` closes the child's pipes, whatever the signal. */
  #signalWitness(signal: NodeJS.Signals): void {
    if (this.#witness !== undefined && isRunning(this.#witness.child)) sendSignal(this.#witness.pid, signal);
  }
}

function isAtTerminal(): boolean {
  return process.stdout.isTTY || process.stderr.isTTY;
}
