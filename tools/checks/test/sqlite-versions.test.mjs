// Tenants on runtimes whose SQLite differs.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { repository } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { fetchDeno, fetchNode } from '../src/fetch-tool.mjs';

const OLDEST_DENO = '2.8.0';

test.for(['the oldest Node', 'Node', 'the oldest Deno'])(
  'a tenant binds numbered parameters by their place on %s',
  (which) => {
    const cases = [
      ['SELECT ?2 || ?1', ['a', 'b'], 'ba'],
      ['SELECT ?1 || ? || ?01', ['a', 'b'], 'aba'],
      ['SELECT ? || ?1', ['a'], 'aa'],
      ['SELECT :x || ?1 || ?3 || ? || :x', [{ x: 'x' }, 'a', 'b', 'c'], 'xxbcx'],
      ["SELECT '?2' /* ?3 */ || ?1", [{ '?1': 'a' }], '?2a'],
    ];
    const program = `
    const { sqliteInMemory } = await import('${pathToFileURL(join(repository, 'dist/sqlite.js')).href}');
    const first = (db, sql, values) => Object.values(db.prepare(sql).get(...values))[0];
    const tenants = await sqliteInMemory({ numGroups: 1, migrations: [], commands: { first } });
    for (const [sql, values] of ${JSON.stringify(cases)}) console.log(await tenants.of('a').first(sql, values));`;
    const node = which === 'the oldest Node' ? fetchNode('26.0.0') : process.execPath;
    const [command, ...flags] =
      which === 'the oldest Deno' ? [fetchDeno(OLDEST_DENO), 'eval', '--no-lock'] : [node, '--input-type=module', '-e'];
    const printed = execFileSync(command, [...flags, program], { encoding: 'utf8' });
    expect(printed.trim().split('\n')).toEqual(cases.map((each) => each[2]));
  },
);
