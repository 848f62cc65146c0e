import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  commandLine,
  Fleet,
  freePort,
  type ProcessResult,
  runtimesInUse,
  sendSignal,
  Subprocess,
  temporaryFolder,
  type TemporaryFolder,
  until,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { commandsOf } from './harness/documented-shell.js';

/** Records its process id, ignores SIGTERM, and ends when the file `end` exists or the folder is gone. */
const WORK = `trap '' TERM; echo $$ >>pids; while [ -e work ] && [ ! -e end ]; do sleep 0.05; done`;
/** Starts three workers, of which two are orphans in sessions of their own, one without its environment. */
const FAMILY = `(setsid sh work &); (env -i setsid sh work &); sh work &`;
/** Prints those recorded processes that still run. */
const SURVIVORS = `ps -o stat=,args= -p "$(paste -sd, pids)" | grep -v ^Z; :`;
/** Appends each signal that it gets to the file `signals`, and ends after SIGUSR2. */
const COUNT_SIGNALS = `
const { appendFileSync } = require('node:fs');
for (const name of ['SIGINT', 'SIGHUP', 'SIGTERM', 'SIGQUIT', 'SIGUSR2']) {
  process.on(name, () => (appendFileSync('signals', name + '\\n'), name === 'SIGUSR2' && process.exit(9)));
}
appendFileSync('parent', process.ppid + '\\n');
setTimeout(() => {}, 120_000);`;
/**
 * For a lease whose expiry is tested. The command is ended a share of it earlier, which must suffice on a busy machine.
 */
const EXPIRING_MS = 10_000;

let root: TemporaryFolder;
let servers: Fleet;
let count = 0;

beforeAll(async () => {
  root = await temporaryFolder();
  servers = await Fleet.start(join(root.path, 'cluster'), { count: 1, groups: 1 });
});
afterAll(async () => {
  await servers?.[Symbol.asyncDispose]();
  await root?.[Symbol.asyncDispose]();
});

/** A folder in which a shell finds `flotilla`, the cluster, and a lock name of its own in `$L`. */
class Desk {
  readonly path: string = join(root.path, String(++count));
  readonly env: Readonly<Record<string, string>> = {
    PATH: `${this.path}:${process.env['PATH'] ?? ''}`,
    FLOTILLA_ENDPOINTS: servers.endpoints.join(),
    L: `lock-${count}`,
  };

  /** Deno gets the permissions that docs/reference/deno-servers.md names. */
  static async open(runtime: 'node' | 'deno'): Promise<Desk> {
    const desk = new Desk();
    const permissions = runtime === 'deno' ? ['--allow-net', '--allow-run', '--allow-env'] : [];
    const { command, args } = commandLine(runtime, permissions);
    await mkdir(desk.path);
    await desk.write('flotilla', `#!/bin/sh\nexec '${[command, ...args].join("' '")}' "$@"\n`);
    await desk.write('work', WORK);
    await desk.write('count.cjs', COUNT_SIGNALS);
    onTestFinished(() => desk.write('end', ''));
    return desk;
  }

  start(script: string): Subprocess {
    const running = new Subprocess('bash', ['-c', script], { cwd: this.path, env: this.env });
    onTestFinished(() => running.signal('SIGKILL'));
    return running;
  }

  run(script: string): Promise<ProcessResult> {
    return this.start(script).ended;
  }

  async write(name: string, text: string): Promise<void> {
    await writeFile(join(this.path, name), text, { mode: 0o755 });
  }

  /** Waits until a file has at least so many lines. */
  lines(name: string, least = 1): Promise<string[]> {
    return until(`${name} has ${least} lines`, async () => {
      const lines = (await readFile(join(this.path, name), 'utf8').catch(() => '')).split('\n').slice(0, -1);
      return lines.length >= least && lines;
    });
  }

  /** Starts an interactive shell on a terminal, and returns its keyboard. */
  terminal(): (keys: string) => void {
    const env = { ...process.env, ...this.env, HISTFILE: '/dev/null', SHELL: '/bin/sh' };
    const args = ['-qc', 'exec bash --norc -i', '/dev/null'];
    const child = spawn('script', args, { cwd: this.path, env, stdio: ['pipe', 'ignore', 'ignore'] });
    const ended = once(child, 'exit');
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await ended;
    });
    return (keys) => void child.stdin.write(keys);
  }
}

describe.skipIf(process.platform !== 'linux').each(runtimesInUse)('flotilla lock on %s', (runtime) => {
  test('the command gets its arguments, input and descriptors, and no others', async () => {
    const desk = await Desk.open(runtime);
    const command = `sh -c 'cat; echo "$@"; cat <&7; echo three >&3; ls /proc/$$/fd' sh --json -V -- x`;
    const type = (before: string): Promise<ProcessResult> =>
      desk.run(`echo input | ${before} ${command} 3>>three 7< <(echo seven) 9>&1 40</dev/null`);
    const { stdout } = await type('');
    expect(stdout).toMatch(/^input\n--json -V -- x\nseven\n/);
    expect(await type('flotilla lock -xw 30 $L')).toMatchObject({ code: 0, stdout });
    expect(await desk.lines('three')).toEqual(['three', 'three']);
  });

  test('the exit code is 2 if there is no command to start, and 128 + N after signal N', async () => {
    const desk = await Desk.open(runtime);
    const commands = ['no-such-program', '/dev/null', `-c 'kill -9 $$'`, '--'];
    const { stdout } = await desk.run(commands.map((each) => `flotilla lock $L ${each}; echo $?`).join('\n'));
    expect(stdout).toBe('2\n2\n137\n2\n');
  });

  test('kv --lock writes only while the lock is held, and leaves no keys', async () => {
    const desk = await Desk.open(runtime);
    const { stdout } = await desk.run(`
      flotilla lock $L -c 'flotilla kv add $L 5 --lock; printf %s "$FLOTILLA_LOCK" >held'
      FLOTILLA_LOCK=$(cat held) flotilla kv put $L 6 --lock; echo $?
      flotilla kv del $L --lock; echo $?
      flotilla kv get $L
      flotilla kv del --prefix "{lock/$L}"`);
    expect(stdout).toBe('5\n3\n2\n5\ndeleted 0\n');
  });

  test('background processes keep the lock until they end', async () => {
    const desk = await Desk.open(runtime);
    const holder = desk.start(`exec flotilla lock $L -c '(env -i setsid sh work &); exit 7'`);
    await desk.lines('pids');
    expect((await desk.run('flotilla lock -n $L true')).code).toBe(4);
    await desk.write('end', '');
    expect((await holder.ended).code).toBe(7);
  });

  test.each(['SIGKILL', 'SIGSTOP'] as const)(
    'after %s to flotilla, the command has ended before the next holder starts',
    async (how) => {
      const desk = await Desk.open(runtime);
      const holder = desk.start(
        `exec flotilla lock --ttl-ms ${EXPIRING_MS} --lost-exit-code 76 $L -c '${FAMILY} wait'`,
      );
      await desk.lines('pids', 3);
      holder.signal(how);
      expect(await desk.run(`flotilla lock $L -c '${SURVIVORS}'`)).toMatchObject({ code: 0, stdout: '' });
      expect((await holder.end('SIGCONT')).code).toBe(how === 'SIGKILL' ? null : 76);
    },
  );

  test('each signal arrives once, from the terminal or from kill, also after Ctrl-Z, bg and fg', async () => {
    const desk = await Desk.open(runtime);
    const type = desk.terminal();
    const script = `read answer </dev/tty; echo $answer >answer; exec "${process.execPath}" count.cjs`;
    type(`: | flotilla lock --ttl-ms 60000 $L -c '${script}'\nyes\n`);
    expect(await desk.lines('answer')).toEqual(['yes']);
    const flotilla = Number(await desk.lines('parent'));
    const hasState = (state: RegExp): Promise<boolean> =>
      until(`it is ${state}`, async () => state.test((await desk.run(`ps -o stat= -p ${flotilla}`)).stdout));
    type('\u001A');
    await hasState(/T/);
    type('bg\n');
    await hasState(/^[^T+]+$/);
    type('fg; echo $? >status\n');
    await hasState(/\+/);
    type('\u0003');
    await desk.lines('signals');
    const sent = ['SIGHUP', 'SIGINT', 'SIGTERM', 'SIGQUIT', 'SIGUSR2'] as const;
    for (const [at, signal] of sent.entries()) {
      sendSignal(flotilla, signal);
      await desk.lines('signals', at + 2);
    }
    expect(await desk.lines('status')).toEqual(['9']);
    expect(await desk.lines('signals')).toEqual(['SIGINT', ...sent]);
  });

  test('Ctrl-C ends the script that runs flotilla', async () => {
    const desk = await Desk.open(runtime);
    const type = desk.terminal();
    type(`bash -c 'flotilla lock $L -c "echo >pids; exec sleep 100"; echo went on'>log\n`);
    await desk.lines('pids');
    type('\u0003');
    await desk.run('flotilla lock $L true');
    type('echo ended >>log\n');
    expect(await desk.lines('log')).toEqual(['ended']);
  });
});

describe.skipIf(process.platform !== 'linux')('flotilla lock', () => {
  test('a job that was stopped by Ctrl-Z is gone when the next holder starts', async () => {
    const desk = await Desk.open('node');
    const type = desk.terminal();
    type(`flotilla lock --ttl-ms ${EXPIRING_MS} $L -c '${FAMILY} wait'\n`);
    await desk.lines('pids', 3);
    type('\u001A');
    expect(await desk.run(`flotilla lock $L -c '${SURVIVORS}'`)).toMatchObject({ code: 0, stdout: '' });
    type('fg; echo $? >status\n');
    expect(await desk.lines('status')).toEqual(['4']);
  });

  test('a terminal that hangs up ends the command and frees the lock', async () => {
    const desk = await Desk.open('node');
    desk.terminal()(`flotilla lock --ttl-ms 600000 $L -c "echo $$ >shell; exec sleep 100"\n`);
    sendSignal(Number(await desk.lines('shell')), 'SIGHUP');
    expect((await desk.run('flotilla lock -w 60 $L true')).code).toBe(0);
  });

  test('with --close, background processes go on without the lock', async () => {
    const desk = await Desk.open('node');
    expect((await desk.run(`flotilla lock -o $L -c 'sh work >/dev/null 2>&1 &'`)).code).toBe(0);
    await desk.lines('pids');
    expect((await desk.run(`flotilla lock -n $L -c '${SURVIVORS}'`)).stdout).toContain('sh work');
  });

  test.each(['lock', 'elect'])('%s: the exit code distinguishes free, busy and unreachable', async (verb) => {
    const desk = await Desk.open('node');
    const ask = (flags: string): string =>
      `flotilla ${verb} -E 75 --unavailable-exit-code 69 ${flags} $L true; echo $?`;
    const closed = await freePort();
    const script = [ask('-n'), ask('-w 0.001'), ask(`--endpoints ws://127.0.0.1:${closed} --timeout-ms 100`)].join(
      '\n',
    );
    await desk.write('ask', script);
    expect((await desk.run(`flotilla ${verb} -w 0.001 $L sh ask`)).stdout).toBe('75\n75\n69\n');
  });

  test('flotilla locks shows who holds and who waits', async () => {
    const desk = await Desk.open('node');
    const name = String.raw`$'a}%\e[2J'`;
    const holder = desk.start(`exec flotilla lock ${name} --ttl-ms 60000 sh work`);
    await desk.lines('pids');
    const waiter = desk.start(`exec flotilla lock -s ${name} true`);
    const contenders = await until('it waits', async () => {
      const shown = JSON.parse((await desk.run(`flotilla locks ${name} --json`)).stdout) as { contenders: unknown[] };
      return shown.contenders.length === 2 && shown.contenders;
    });
    expect(contenders).toMatchObject([
      { name: 'a}%\u001B[2J', holds: true, shared: false, host: hostname(), pid: holder.pid, ttlMs: 60_000 },
      { holds: false, shared: true, pid: waiter.pid },
    ]);
    expect((await desk.run('flotilla locks')).stdout).toMatch(/^"a\}%\\u001b\[2J" +holds +\d+ .* pid \d+ on /m);
    await desk.write('end', '');
    await Promise.all([holder.ended, waiter.ended]);
  });

  test('the crontab line of the manual runs a job once per tick, also if it lasts into the next tick', async () => {
    const desk = await Desk.open('node');
    const [crontab = ''] = await commandsOf('guide/locks.md', 'A job on one computer, once per tick');
    const line = /^\* \* \* \* \* +(.*)$/m.exec(crontab)?.[1] ?? '';
    await desk.write('write-report.sh', `#!/bin/sh\n${WORK}`);
    await desk.write(
      'clock.cjs',
      `const { now } = Date, at = now(); Date.now = () => now() - at + process.env.AT * 1000;`,
    );
    const cron = async (second: number): Promise<number | null> =>
      (await desk.run(`AT=${1_800_000_000 + second} NODE_OPTIONS='-r ./clock.cjs' ${line}`)).code;
    const first = [cron(2), cron(2)];
    await desk.lines('pids');
    expect(await cron(20)).toBe(0);
    const second = cron(62);
    await until('it waits', async () => (await desk.run('flotilla locks report')).stdout.includes('waits'));
    await desk.write('end', '');
    expect(await Promise.all([...first, second])).toEqual([0, 0, 0]);
    expect([await cron(66), await cron(122), await cron(125)]).toEqual([0, 0, 0]);
    expect(await desk.lines('pids')).toHaveLength(3);
  });
});
