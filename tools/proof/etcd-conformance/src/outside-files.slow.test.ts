import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { runCli } from './cli.js';

const folder =
  process.env['ETCD_RAFT_TESTDATA'] || fileURLToPath(new URL('../../../../../shared/etcd-raft', import.meta.url));

test.skipIf(!existsSync(folder))("etcd/raft's own data files (ETCD_RAFT_TESTDATA) compare exactly", () => {
  const lines: string[] = [];
  const code = runCli([folder], { environment: {}, defaultFolder: folder, print: (line) => lines.push(line) });
  const differing = lines.slice(0, -1).filter((line) => !/: (\d+) of \1 directives$/.test(line));
  expect(differing).toEqual([]);
  expect(code).toBe(0);
});
