import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { inheritedStdio } from './inherited-descriptors.js';
import { isRunning, outputOf, sendSignal } from './shell.js';

/** The variable with the marks of all `flotilla lock` that a process runs under. */
const MARKS = 'FLOTILLA_LOCK_MARKS';

/** Prints the path of `prlimit` if the program `$1` can be executed and the limit `$2` can be set. */
const FIND_PRLIMIT = `
file=$(command -v -- "$1") && [ -f "$file" ] && [ -x "$file" ] && prlimit "$2" true && command -v prlimit`;

/**
 * Defines `table`, which prints `PID PARENT GROUP START IS_MARKED` for each process that is not a zombie. The script
 * exits if /proc shows the process ids of another namespace.
 */
const TABLE_FROM_PROC = String.raw`
cd /proc && [ self -ef $$ ] || exit
table() {
  { grep -Has '' [0-9]*/stat; grep -lsF "$mark" [0-9]*/limits [0-9]*/environ; } | awk '
    { pid = $0 + 0 }
    !/:/ { marked[pid] = 1; if (!(pid in row)) row[pid] = "0 0 new"; next }
    { sub(/.*\) /, ""); row[pid] = $1 ~ /[ZX]/ && $18 < 2 ? "" : $2 " " $3 " " $20 }
    END { for (pid in row) if (row[pid] != "") print pid, row[pid], (pid in marked) }'
}`;

/** The same table from `ps`, which shows the environment after the arguments. */
const TABLE_FROM_PS = String.raw`
table() {
  ps axeww -o pid= -o ppid= -o pgid= -o stat= -o lstart= -o command= | awk -v mark="$mark" '
    $4 !~ /^Z/ { gsub(/:/, "", $8); print $1, $2, $3, $7 $8, ($0 ~ ("${MARKS}=[0-9,]*" mark)) }'
}`;

/**
 * Defines `scan`, which sets `$known` to the processes of the command, as words `PID:START:IS_IN_OUR_GROUP`: those that
 * are marked or were known, and their descendants. The start time tells a process from a later one with the same id.
 * Parents come first, so that a shell gets a signal before it sees its child end and starts the next one.
 * An empty result is checked again, because a process that forks and exits during a scan hides its child from it.
 */
function scanScript(table: string): string {
  return String.raw`
mark=$1 owner=$2 known=$3
${table}
scan_once() {
  found=$(table | awk -v owner="$owner" -v known=" $known" '
    { parent[$1] = $2; group[$1] = $3; start[$1] = $4 }
    $1 != owner && ($5 || index(known, " " $1 ":" $4 ":") || index(known, " " $1 ":child:")) { ours[$1] = 1 }
    END {
      if (NR == 0) exit 1
      do {
        grew = 0
        for (pid in parent) if (!(pid in ours) && (parent[pid] in ours)) ours[pid] = grew = 1
      } while (grew)
      do {
        grew = 0
        for (pid in ours) if (!(pid in listed) && (!(parent[pid] in ours) || (parent[pid] in listed))) {
          printf "%s:%s:%d ", pid, start[pid], (group[pid] == group[owner])
          listed[pid] = grew = 1
        }
      } while (grew)
    }') && known=$found
}
scan() { scan_once && { [ "$known" ] || scan_once; }; }
`;
}

/** A running process of the command. */
export interface CommandProcess {
  readonly pid: number;
  /** It is in the process group of `flotilla`, so signals from the terminal reach it. */
  readonly isInOurGroup: boolean;
}

/**
 * Starts a command and finds all its processes, also orphans in other sessions. Node cannot adopt orphans, so the
 * command gets a random mark that its descendants inherit: in the environment, and on Linux as the soft RLIMIT_LOCKS.
 * That limit has had no effect since Linux 2.4.25, and it survives `env -i` and a changed process title.
 */
export class CommandProcesses {
  /** Shell code that defines `scan`. It takes {@link scanArguments}. */
  readonly scanScript: string;
  readonly #mark = String(randomInt(10 ** 14, 2 ** 48));
  #known = '';
  #child: ChildProcess | undefined;

  constructor(source: 'proc' | 'ps' = process.platform === 'linux' ? 'proc' : 'ps') {
    this.scanScript = scanScript(source === 'proc' ? TABLE_FROM_PROC : TABLE_FROM_PS);
  }

  get scanArguments(): readonly string[] {
    const pid = this.childPid;
    return [this.#mark, String(process.pid), pid === undefined ? this.#known : `${pid}:child: ${this.#known}`];
  }

  /** The id of the command's first process while it runs. */
  get childPid(): number | undefined {
    return this.#child !== undefined && isRunning(this.#child) ? this.#child.pid : undefined;
  }

  /**
   * The command line that also sets the limit: Node has no `setrlimit`, so `prlimit` does it and replaces itself with
   * the command. Without `prlimit`, and for a program that will fail to start, the command line stays as it is.
   */
  async withMarkedLimit(command: readonly string[]): Promise<readonly string[]> {
    const limit = `--locks=${this.#mark}:`;
    const prlimit = await outputOf(FIND_PRLIMIT, [command[0] ?? '', limit]);
    return prlimit === undefined ? command : [prlimit, limit, '--', ...command];
  }

  /** Starts the command in the process group of `flotilla`, so that the terminal and job control treat both as one. */
  start([file = '', ...args]: readonly string[], variables: Readonly<Record<string, string>>): ChildProcess {
    const outer = process.env[MARKS];
    const env = { ...process.env, ...variables, [MARKS]: outer === undefined ? this.#mark : `${outer},${this.#mark}` };
    return (this.#child = spawn(file, args, { stdio: inheritedStdio(), env }));
  }

  /** The processes that run now; undefined if they cannot be listed. */
  async list(): Promise<readonly CommandProcess[] | undefined> {
    const output = await outputOf(`${this.scanScript}scan && echo "$known"`, this.scanArguments);
    if (output === undefined) return undefined;
    this.#known = output;
    const words = this.#known.match(/\S+/g) ?? [];
    return words.map((word) => ({ pid: Number.parseInt(word, 10), isInOurGroup: word.endsWith(':1') }));
  }

  /** Signals the first process. Windows has no signals: there, it ends that process and its descendants. */
  signalChild(signal: NodeJS.Signals): void {
    const pid = this.childPid;
    if (pid === undefined) return;
    if (process.platform === 'win32') spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
    else sendSignal(pid, signal);
  }
}
