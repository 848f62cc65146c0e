import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { releaseOf } from './release-of.js';

test('a change behind a wrapper makes another release, and a comment or the path of the module does not', () => {
  const folder = mkdtempSync(join(tmpdir(), 'release-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [first, commented, changed] = ['guard(name)', '// Roles.\nguard(name)', 'guard(name, phone)'].map(
    (text, at) => {
      const path = join(folder, `${at}.js`);
      writeFileSync(path, text);
      return releaseOf({ schema: 1, migrations: [] }, { commands: {}, queries: {} }, pathToFileURL(path).href).id;
    },
  );
  expect([commented === first, changed === first]).toEqual([true, false]);
});
