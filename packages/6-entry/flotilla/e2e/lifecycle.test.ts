import { execFileSync, spawnSync } from 'node:child_process';
import { commandLine, freePorts, occupy, type RuntimeName, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { connect } from '../src/index.js';
import { built, COMMAND } from './built-package.js';

const PROGRAM = `${import.meta.dirname}/counting-program.mjs`;
const FORMS = ['command', 'serve', 'typed', 'groups', 'single'];
const RUNTIMES: RuntimeName[] = ['node', 'deno'];
const CASES = FORMS.flatMap((form, at) =>
  (process.env['FLOTILLA_FULL'] === '1' ? RUNTIMES : [RUNTIMES[at % 2]!]).map((runtime) => ({ form, runtime })),
);

test.for(CASES)(
  'the form $form on $runtime waits for its port and its folder, drains at a stop, and reports a failed disk',
  async ({ form, runtime }, context) => {
    context.skip(spawnSync('prlimit').status !== 0, 'prlimit is not installed');
    await using folder = await temporaryFolder();
    await using running = new AsyncDisposableStack();
    const [port, httpPort] = await freePorts(2);
    const listen = `ws://127.0.0.1:${port}`;
    const isCommand = form === 'command';
    const start = (logs: boolean): Subprocess => {
      const { command, args } = commandLine(runtime, undefined, isCommand ? COMMAND : PROGRAM);
      const flags = `--listen ${listen} --seeds ${listen} --founders 1 --http http://127.0.0.1:${httpPort} --num-groups 1`;
      const words = isCommand
        ? `serve ${flags} --start-wait-ms 60000`.split(' ')
        : [built('index.js'), form, listen, JSON.stringify({ logs, startWaitMs: 60_000 })];
      // Deno would die of the signal that a write beyond the limit below brings.
      const shell = ['-c', 'trap "" XFSZ; exec "$@"', 'sh', command, ...args, ...words];
      return running.use(new Subprocess('sh', shell, { cwd: folder.path }));
    };
    const prints = (server: Subprocess, text: string) => server.until(text, () => server.output.includes(text));

    const portHolder = await occupy([port!]);
    const first = start(true);
    await prints(first, 'start.waiting');
    await portHolder[Symbol.asyncDispose]();
    await prints(first, isCommand ? 'phase=ready' : 'counting from 1.');
    const second = start(true);
    await prints(second, 'start.waiting');

    await using db = isCommand ? await connect(listen, { requestTimeoutMs: 60_000 }) : undefined;
    const sums = db && Promise.all(Array.from({ length: 500 }, () => db.add('total', 1)));
    const { code, stdout, stderr } = await first.end('SIGTERM');
    expect(code, stderr).toBe(0);
    if (sums === undefined) {
      const { total, ...report } = JSON.parse(stdout.trim().split('\n').at(-1)!);
      expect({ ...report, stderr }).toEqual({ ready: false, endings: ['Shutdown definite'], stderr: '' });
      await prints(second, `counting from ${total + 1}.`);
    } else {
      expect(Math.max(...(await sums))).toBe(500);
    }

    await second.end('SIGKILL');
    const withoutLog = start(false);
    await prints(withoutLog, isCommand ? 'phase=ready' : 'counting from');
    execFileSync('prlimit', [`--pid=${withoutLog.pid}`, '--fsize=1']);
    void Promise.allSettled([db?.add('total', 1)]);
    await expect.poll(() => withoutLog.stderr, { timeout: 60_000 }).toContain('StorageFailed');
  },
);
