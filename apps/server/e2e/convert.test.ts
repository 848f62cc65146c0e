import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { commandLine, freePort, repository, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { ExitCode } from '../src/errors/exit-code.js';

const ARCHIVE = join(repository, 'packages/4-applications/sqlite/test/testdata/single-databases.tar.gz');
const PROGRAM = join(repository, 'apps/server/bin/flotilla.js');

test.for(['node', 'deno'] as const)(
  'on %s, serve refuses the folder of a single database, and convert turns a majority into a file',
  async (runtime) => {
    await using folder = await temporaryFolder();
    execFileSync('tar', ['-xzf', ARCHIVE, '-C', folder.path, './changed/3', './changed/5']);
    const { command, args } = commandLine(runtime, undefined, PROGRAM);
    // The command refuses the variables that only tests know.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('FLOTILLA_')));
    const flotilla = (...words: string[]) =>
      spawnSync(command, [...args, ...words], { cwd: folder.path, env, encoding: 'utf8', timeout: 60_000 });
    const contents = (): Buffer => execFileSync('tar', ['-cz', '--sort=name', 'changed'], { cwd: folder.path });
    const before = contents();

    const served = flotilla('serve', '--data-folder=changed/3', `--listen=ws://127.0.0.1:${await freePort()}`);
    expect([served.status, served.stdout + served.stderr]).toEqual([
      ExitCode.usage,
      expect.stringContaining('flotilla convert'),
    ]);
    expect(flotilla('convert', 'changed/3', '--to', 'all.sqlite')).toMatchObject({
      status: ExitCode.unavailable,
      stderr: expect.stringContaining('--without-majority'),
    });
    expect(flotilla('convert', 'changed/5', 'changed/3', '--to', 'all.sqlite')).toMatchObject({ status: ExitCode.ok });

    using database = new DatabaseSync(join(folder.path, 'all.sqlite'));
    expect(database.prepare('SELECT rowid FROM t').all()).toHaveLength(80);
    expect(contents().equals(before)).toBe(true);
  },
);
