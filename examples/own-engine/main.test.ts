import {
  answersOk,
  commandLine,
  freePorts,
  type RuntimeName,
  sleep,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { connect } from 'flotilla';
import { expect, test } from 'vitest';

/** Three founders, the two members that replace the first two, and two clusters that are restored from backups. */
const RUNTIMES: readonly RuntimeName[] = ['node', 'deno', 'node', 'deno', 'node', 'deno', 'node'];
const BACKUPS = { BACKUP_TO: 'backups', FLOTILLA_BACKUP_ENCRYPTION_KEY: 'k'.repeat(32) };
const WRITES_PER_STEP = 20;
const PATIENCE_MS = 120_000;

interface Point {
  readonly time: string;
  readonly sure: readonly string[];
  readonly sentBefore: number;
}

test('each acknowledged key is counted and listed once through splits, kill -9, new members and restores, on Node and Deno', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const ports = await freePorts(2 * RUNTIMES.length);
  const addresses = ports.slice(RUNTIMES.length).map((port) => `ws://127.0.0.1:${port}`);
  const url = (at: number, path: string): string => `http://127.0.0.1:${ports[at]}/${path}`;
  const processes = new Map<number, Subprocess>();
  /** The members that the writers use. */
  const serving = new Set<number>();

  async function launch(at: number, more: Readonly<Record<string, string>>): Promise<void> {
    const { command, args } = commandLine(RUNTIMES[at]!, undefined, `${import.meta.dirname}/main.ts`);
    const env = { PORT: `${ports[at]}`, FOLDER: `${at}`, LISTEN: addresses[at], ...more };
    const member = running.use(new Subprocess(command, args, { cwd: folder.path, env }));
    processes.set(at, member);
    await member.until(`member ${at} is ready`, () => answersOk(url(at, 'ready')), PATIENCE_MS);
  }
  async function start(at: number): Promise<void> {
    await launch(at, { SEEDS: addresses.slice(0, 3).join(), ...BACKUPS });
    serving.add(at);
  }
  async function end(at: number, signal: NodeJS.Signals): Promise<number | null> {
    serving.delete(at);
    return (await processes.get(at)!.end(signal)).code;
  }
  const post = (at: number, name: string): Promise<Response> =>
    fetch(url(at, `counters/${name}`), { method: 'POST', headers: { connection: 'close' } });

  await Promise.all([0, 1, 2].map(start));
  for (const name of ['%ff', 'x'.repeat(2_000)]) expect((await post(0, name)).status).toBe(400);

  // Each key is sent once, so a count of 2 is a command that was applied twice.
  const [acknowledged, doubtful]: [string[], string[]] = [[], []];
  let sent = 0;
  const finished = running.adopt(new AbortController(), (controller) => controller.abort());
  async function write(): Promise<void> {
    while (!finished.signal.aborted) {
      const [name, at] = [`key-${++sent}`, [...serving][sent % serving.size]!];
      const response = await post(at, name).catch(() => undefined);
      (response?.ok === true ? acknowledged : doubtful).push(name);
      await response?.body?.cancel().catch(() => undefined);
      // The pause limits the number of keys, all of which are read again.
      await sleep(50);
    }
  }
  const writers = [write(), write(), write()];
  async function moreWrites(): Promise<void> {
    const goal = acknowledged.length + WRITES_PER_STEP;
    await until('more writes are acknowledged', () => acknowledged.length >= goal, { timeoutMs: PATIENCE_MS });
  }

  await using client = await connect(addresses[2]!);
  /** The point must have the keys that were acknowledged before it, and none that were sent after it. */
  async function takePoint(): Promise<Point> {
    await moreWrites();
    const sure = [...acknowledged];
    return { time: (await client.admin.backupNow()).time, sure, sentBefore: sent };
  }
  const firstPoint = await takePoint();
  // The writers go on, and the second point is of the new groups.
  const { child } = await client.admin.split(1, { timeoutMs: PATIENCE_MS });
  await client.admin.split(child, { timeoutMs: PATIENCE_MS });

  for (const at of [0, 1]) {
    // A stop takes a checkpoint, so the crash leaves some counters in LevelDB, and others only in the log.
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await moreWrites();
      expect(await end(at, signal)).toBe(signal === 'SIGTERM' ? 0 : null);
      await start(at);
    }
  }
  await expectCounts();
  const secondPoint = await takePoint();

  const idOf = (at: number): Promise<number> =>
    until(`member ${at} is listed`, async () => {
      const members = await client.admin.members.list({ timeoutMs: PATIENCE_MS });
      return members.find((member) => member.addresses.includes(addresses[at]!))?.id;
    });
  // Both new members start at once, since the cluster waits a few seconds after each join before it moves groups.
  await Promise.all([end(0, 'SIGKILL'), start(3), start(4)]);
  await client.admin.members.replace(await idOf(0), await idOf(3), { timeoutMs: PATIENCE_MS });
  await end(1, 'SIGKILL');
  await client.admin.members.replace(await idOf(1), await idOf(4), { timeoutMs: PATIENCE_MS });
  // Only the new members remain, so all answers come from engines that began empty.
  await end(2, 'SIGKILL');
  await moreWrites();
  finished.abort();
  await Promise.all(writers);
  await expectCounts();

  await Promise.all([end(3, 'SIGKILL'), end(4, 'SIGKILL')]);
  await Promise.all([expectRestored(5, firstPoint), expectRestored(6, secondPoint)]);

  async function expectRestored(at: number, { time, sure, sentBefore }: Point): Promise<void> {
    const { command, args } = commandLine(RUNTIMES[at]!);
    const flotilla = async (...words: string[]): Promise<unknown> => {
      const all = [...args, ...words, BACKUPS.BACKUP_TO, '--at', time, '--json'];
      const { code, stdout, stderr } = await running.use(
        new Subprocess(command, all, { cwd: folder.path, env: BACKUPS }),
      ).ended;
      expect(code, stderr).toBe(0);
      return JSON.parse(stdout);
    };
    const reports = await Promise.all([flotilla('backup', 'inspect'), flotilla('restore', '--data-folder', `${at}`)]);
    for (const report of reports) expect(report).toMatchObject({ kind: 'machines', point: { time } });
    await launch(at, {});
    const names = Array.from({ length: sent }, (_, number) => `key-${number + 1}`);
    const counts = await countsAt(at, names);
    expect(sure.filter((name) => counts.get(name) !== 1)).toEqual([]);
    expect(names.filter((name, number) => counts.get(name)! > (number < sentBefore ? 1 : 0))).toEqual([]);
  }
  async function expectCounts(): Promise<void> {
    const [sure, unsure] = [[...acknowledged], [...doubtful]];
    for (const at of serving) {
      const counts = await countsAt(at, [...sure, ...unsure]);
      expect(sure.filter((name) => counts.get(name) !== 1)).toEqual([]);
      expect(unsure.filter((name) => counts.get(name)! > 1)).toEqual([]);
      const listed = await until(`member ${at} lists`, () => listAt(at).catch(() => undefined), {
        timeoutMs: PATIENCE_MS,
      });
      const names = new Set(listed.map(({ name }) => name));
      expect([names.size, listed.filter(({ count }) => count !== 1)]).toEqual([listed.length, []]);
      expect(sure.filter((name) => !names.has(name))).toEqual([]);
    }
  }
  async function listAt(at: number): Promise<{ name: string; count: number }[]> {
    const text = await (await fetch(url(at, 'counters'))).text();
    return text
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as { name: string; count: number });
  }
  async function countsAt(at: number, names: readonly string[]): Promise<Map<string, number>> {
    const counts = new Map<string, number>();
    const unread = names.values();
    async function read(): Promise<void> {
      for (const name of unread) {
        const countOf = async (): Promise<number | undefined> =>
          ((await (await fetch(url(at, `counters/${name}`))).json()) as { count?: number }).count;
        counts.set(name, await until(`member ${at} answers`, countOf, { timeoutMs: PATIENCE_MS }));
      }
    }
    await Promise.all(Array.from({ length: 16 }, read));
    return counts;
  }
});
