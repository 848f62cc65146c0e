import { globSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { commandLine, freePorts, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { built } from './built-package.js';

const PROGRAM = `${import.meta.dirname}/sqlite-program.mjs`;
const IDS = [1, 2, 3];
const ON_DENO = 3;
const ROUNDS = process.env['FLOTILLA_FULL'] === '1' ? 9 : 1;
const PATIENCE_MS = 90_000;

const acknowledgedBy = ({ stdout }: Subprocess): string[] => stdout.match(/(?<=^added ).*(?=\n)/gm) ?? [];

async function addsRows(member: Subprocess, count: number): Promise<void> {
  const goal = acknowledgedBy(member).length + count;
  await member.until('more rows', () => acknowledgedBy(member).length >= goal, PATIENCE_MS);
}

async function ask(member: Subprocess, word: string): Promise<object> {
  member.child.stdin!.write(`${word}\n`);
  const answer = new RegExp(`^${word}: (.*)\n`, 'm');
  return JSON.parse(await member.until(word, () => answer.exec(member.stdout)?.[1], PATIENCE_MS));
}

function rowsIn(path: string, sql: string): Record<string, unknown>[] {
  const database = new DatabaseSync(path);
  try {
    return database.prepare(sql).all() as Record<string, unknown>[];
  } finally {
    database.close();
  }
}

test(
  'members on Node and Deno that are killed under load end with equal tables, and each acknowledged command once',
  { timeout: (ROUNDS + 1) * PATIENCE_MS },
  async () => {
    await using folder = await temporaryFolder();
    await using stack = new AsyncDisposableStack();
    const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `ws://127.0.0.1:${port}`]));
    const startFrom = join(folder.path, 'first.sqlite');
    rowsIn(startFrom, 'CREATE TABLE counter AS SELECT 0 AS number');
    const permissions = ['--allow-net=127.0.0.1', `--allow-read=${folder.path},${repository}dist`, '--allow-write=.'];
    const homeOf = (id: number): string => join(folder.path, `${id}`);
    const started: Subprocess[] = [];
    const running = new Map<number, Subprocess>();
    const start = async (id: number): Promise<void> => {
      const { command, args } =
        id === ON_DENO ? commandLine('deno', permissions, PROGRAM) : commandLine('node', [], PROGRAM);
      const words = [...args, built('sqlite.js'), JSON.stringify({ id, members, folder: 'data', startFrom })];
      mkdirSync(homeOf(id), { recursive: true });
      const member = stack.use(new Subprocess(command, words, { cwd: homeOf(id), interactive: true }));
      started.push(member);
      running.set(id, member);
      await addsRows(member, 20);
    };
    const kill = async (id: number): Promise<void> => {
      const { signal, stderr } = await running.get(id)!.end('SIGKILL');
      expect(signal, stderr).toBe('SIGKILL');
    };
    const fileOf = (id: number): string => {
      const { ino, birthtimeMs } = statSync(globSync(`${homeOf(id)}/data/machines/**/data.sqlite`)[0]!);
      return `${ino} ${birthtimeMs}`;
    };

    await Promise.all(IDS.map(start));
    for (let round = 0; round < ROUNDS; round++) {
      const absent = ON_DENO - (round % 3);
      const file = fileOf(absent);
      await kill(absent);
      await addsRows(running.get((absent % 3) + 1)!, 100);
      const others = IDS.filter((id) => id !== absent);
      await Promise.all(others.map(kill));
      await Promise.all(others.map(start));
      await start(absent);
      expect(fileOf(absent), 'a snapshot has replaced the file').not.toBe(file);
    }

    const askAll = (word: string) => Promise.all(IDS.map((id) => ask(running.get(id)!, word)));
    const [ofNode, , ofDeno] = await askAll('rest');
    // A runtime that cannot read such a text back refuses it.
    const withNul = expect.toBeOneOf(['a\0b', 'InvalidArgument']);
    for (const answer of [ofNode, ofDeno]) expect(answer).toEqual({ ...ofNode, withNul, changed: [{ b: 2 }] });
    await askAll('copy');
    const [first, ...others] = IDS.map((id) => {
      const copy = join(homeOf(id), 'copy.sqlite');
      expect(rowsIn(copy, 'PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
      return {
        calls: rowsIn(copy, 'SELECT name, number, hex(chance), at FROM calls'),
        kinds: rowsIn(copy, 'SELECT member, typeof(value), hex(value), quote(rounded), quote(root) FROM kinds'),
      };
    });
    expect(others).toEqual([first, first]);
    const { calls } = first!;
    expect(calls.map(({ number }) => number)).toEqual(calls.map((_, at) => at + 1));
    expect(new Set(calls.map(({ name }) => name)).size).toBe(calls.length);
    const stored = new Set(calls.map(({ name, number }) => [name, number].join(' ')));
    expect(started.flatMap(acknowledgedBy).filter((call) => !stored.has(call))).toEqual([]);
  },
);
