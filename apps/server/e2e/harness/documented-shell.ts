import { spawn } from 'node:child_process';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasEnded, kill, willEnd } from './leftovers.js';
import { freePorts } from './ports.js';
import { commandLine, repository } from './runtimes.js';

/** What was typed, and how it ended. */
export interface Typed {
  readonly code: number | null;
  /** Standard output and error. */
  readonly said: string;
}

/**
 * Types the commands of a page of docs/ as they stand, in a folder of its own. Ports 7101, 7102, … and 7201, 7202, … on
 * loopback are exchanged for free ones. What the commands start in the background ends with the shell.
 */
export class DocumentedShell implements AsyncDisposable {
  /** All but the last digit of the ports that stand for 710x and 720x. */
  readonly peers: string;
  readonly http: string;
  readonly #folder: string;
  readonly #bin: string;
  readonly #groups: number[] = [];

  private constructor(folder: string, bin: string, peers: string, http: string) {
    this.#folder = folder;
    this.#bin = bin;
    this.peers = peers;
    this.http = http;
  }

  static async open(folder: string): Promise<DocumentedShell> {
    const bin = join(folder, 'bin');
    await mkdir(bin);
    const { command, args } = commandLine('node');
    const quoted = [command, ...args].map((word) => `'${word}'`).join(' ');
    await writeFile(join(bin, 'flotilla'), `#!/bin/sh\nexec ${quoted} "$@"\n`);
    await chmod(join(bin, 'flotilla'), 0o755);
    // Of as many ports in a row there are nine that end in 1 to 9.
    const tens = async (): Promise<string> => String(Math.ceil((((await freePorts(19))[0] ?? 0) - 1) / 10));
    return new DocumentedShell(folder, bin, await tens(), await tens());
  }

  /** Types commands, and waits until the shell ends; what runs in the background goes on. */
  async type(commands: string): Promise<Typed> {
    const typed = commands
      .replaceAll('127.0.0.1:710', `127.0.0.1:${this.peers}`)
      .replaceAll('127.0.0.1:720', `127.0.0.1:${this.http}`);
    // A group of its own, so that the servers that it leaves behind end with it.
    const shell = spawn('sh', ['-e', '-c', typed], {
      cwd: this.#folder,
      env: {
        PATH: `${this.#bin}:${process.env['PATH'] ?? ''}`,
        HOME: this.#folder,
        XDG_STATE_HOME: join(this.#folder, 'state'),
      },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    willEnd(shell.pid);
    if (shell.pid !== undefined) this.#groups.push(shell.pid);
    let said = '';
    for (const stream of [shell.stdout, shell.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (said += text));
    const code = await new Promise<number | null>((resolve) => shell.once('exit', resolve));
    return { code, said };
  }

  /** Everything that was started dies, as in a crash. */
  killAll(): void {
    for (const group of this.#groups.splice(0)) {
      kill(-group, 'SIGKILL');
      hasEnded(group);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.killAll();
    return Promise.resolve();
  }
}

/** The shell blocks of a page below a heading, up to the next one; without a heading, of the whole page. */
export async function commandsOf(page: string, heading?: string): Promise<string[]> {
  const text = await readFile(join(repository, 'docs', page), 'utf8');
  const section = heading === undefined ? text : (text.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '');
  return [...section.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, commands = '']) => commands);
}
