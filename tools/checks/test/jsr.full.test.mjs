// The packages as JSR would get them, and as a user would import them. To publish, run this file and then
// "deno publish" in .nx/jsr/packages.
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { beforeAll, describe, expect, inject, test } from 'vitest';
import { withScopedImports } from '../src/examples.mjs';
import { fetchDeno } from '../src/fetch-tool.mjs';
import { run, start } from '../src/processes.mjs';
import { firstProgram } from '../src/readme.mjs';
import { stageForJsr } from '../src/stage-jsr.mjs';
import { deno, environment } from '../src/user-computer.mjs';
import { exists, root } from '../src/workspace.mjs';

/**
 * This Deno has `publish` built in. Deno 2.9.10 downloads the newest `jsr` package for it, so the verdict would depend
 * on the registry and on the day.
 */
const PUBLISHING_DENO = '2.9.5';

describe.skipIf(!exists(deno))('the packages for JSR', () => {
  const [packages, cwd] = ['packages', 'user'].map((name) => join(root, '.nx/jsr', name));
  const env = environment();
  const jsrName = (name) => `jsr:${name}@^${inject('flotilla').manifest.version}`;
  let staged;

  beforeAll(() => {
    rmSync(cwd, { recursive: true, force: true });
    staged = stageForJsr(packages);
    mkdirSync(cwd);
    for (const folder of [packages, cwd]) symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
    // The links give the staged folders their future names, so Deno asks no registry for them.
    const links = staged.map(({ folder }) => `../packages/${folder}`);
    writeFileSync(join(cwd, 'deno.json'), JSON.stringify({ links, nodeModulesDir: 'manual' }));
  });

  test('pass deno publish --dry-run without a warning', async () => {
    // --allow-dirty: the staged folders are not part of the repository.
    const flags = ['publish', '--dry-run', '--allow-dirty'];
    const { code, output } = await start(fetchDeno(PUBLISHING_DENO), flags, { cwd: packages, env }).ended;
    expect(code, output).toBe(0);
    expect(output).not.toMatch(/\bwarning\b/i);
    for (const { name } of staged) expect(output).toContain(`Simulating publish of ${name}@`);
  });

  test('can be imported at every entry', async () => {
    const entries = staged.flatMap(({ name, exports }) =>
      Object.keys(exports).map((path) => jsrName(name) + path.slice(1)),
    );
    const imports = entries.map((entry) => `import '${entry}';\n`).join('');
    writeFileSync(join(cwd, 'every-entry.ts'), `${imports}console.log('loaded');\n`);
    expect(await run(deno, ['run', '--allow-env', 'every-entry.ts'], { cwd, env })).toBe('loaded\n');
  });

  test('have types that accept a correct program and reject a wrong one', async () => {
    const right = `import { FlotillaError } from '${jsrName('@flotilla/errors')}';
import type { FlotillaClient } from '${jsrName('@flotilla/client')}';
export const code = (client: FlotillaClient): Promise<unknown> => client.get('key');
export const error: Error = new FlotillaError('Timeout', { message: 'm', details: { operation: 'o', ms: 1 } });
`;
    writeFileSync(join(cwd, 'right.ts'), right);
    writeFileSync(join(cwd, 'wrong.ts'), right.replace("client.get('key')", 'client.get(7)'));
    await run(deno, ['check', 'right.ts'], { cwd, env });
    await expect(run(deno, ['check', 'wrong.ts'], { cwd, env })).rejects.toThrow('TS2345');
  });

  test('run the commands of tenants in threads', async () => {
    const program = `import { replicateSqlite } from '${jsrName('@flotilla/sqlite')}';
import { commands } from './code.mjs';
const place = { listen: 'ws://127.0.0.1:${await freePort()}', folder: 'data', numGroups: 1 };
const member = await replicateSqlite({ ...place, migrations: [], commands, module: 'code.mjs' });
console.log(await member.of('harbour', { timeoutMs: 60_000 }).name());
await member.stop();
`;
    writeFileSync(join(cwd, 'code.mjs'), 'export const commands = { name: (db) => db.key };\n');
    writeFileSync(join(cwd, 'tenants.mjs'), program);
    expect(await run(deno, ['run', '--allow-all', 'tenants.mjs'], { cwd, env })).toBe('harbour\n');
  });

  test("run the README's cluster", async () => {
    const { name, code, output } = firstProgram('crash.mjs');
    writeFileSync(join(cwd, name), withScopedImports(code).replaceAll(/@flotilla\/[a-z-]+/g, jsrName));
    expect(await run(deno, ['run', '--check', name], { cwd, env })).toBe(output);
  });
});
