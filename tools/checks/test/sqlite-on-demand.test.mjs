// `flotilla/testing` can run tenants, but a page gets no SQLite with it, and a program only when it gives a database.
import { execFileSync } from 'node:child_process';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { root } from '../src/workspace.mjs';

const LOADS = {
  module: "const { LocalCluster } = await import('flotilla/testing');",
  commonjs: "const { LocalCluster } = require('flotilla/testing');",
};

test.for(Object.keys(LOADS))('as %s, LocalCluster loads node:sqlite only for a database', (type) => {
  const program = `(async () => {
    ${LOADS[type]}
    const hasSqlite = () => process.moduleLoadList.includes('NativeModule sqlite');
    await (await LocalCluster.start({ nodes: 1 })).stop();
    const before = hasSqlite();
    const commands = { answer: (db) => db.prepare('SELECT 42 AS answer').get().answer };
    const cluster = await LocalCluster.start({ nodes: 1, machine: { migrations: [], commands } });
    console.log(JSON.stringify([before, hasSqlite(), await cluster.of('a').answer()]));
    await cluster.stop();
  })()`;
  const printed = execFileSync(process.execPath, [`--input-type=${type}`, '-e', program], {
    cwd: root,
  });
  expect(JSON.parse(printed)).toEqual([false, true, 42]);
});

test.for(["export * from 'flotilla/testing'", "export * from '@flotilla/simulator'"])(
  'a page with %s has no SQLite',
  async (contents) => {
    const stdin = { contents, resolveDir: root };
    const { outputFiles } = await build({
      stdin,
      platform: 'browser',
      format: 'esm',
      bundle: true,
      write: false,
      logLevel: 'error',
    });
    expect(outputFiles[0].text.includes('PRAGMA wal_autocheckpoint')).toBe(false);
  },
);
