import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { parseHistory } from '../src/formats.js';
import { checkLinearizability } from '../src/index.js';

const folder =
  process.env['LINEARIZABILITY_TESTDATA'] ||
  fileURLToPath(new URL('../../../../../shared/linearizability', import.meta.url));
const isThere = statSync(folder, { throwIfNoEntry: false }) !== undefined;

// The verdicts that come with the histories: of the files named by number these, of the others those called ok.
const LINEARIZABLE = /^(etcd_(002|018|038|048)\.log|c\d+-ok\.txt)$/;
const NUMBERS = Array.from({ length: 26 }, (_, at) => String(2 * at).padStart(3, '0'));

describe.skipIf(!isThere)('graded histories from other projects (LINEARIZABILITY_TESTDATA)', () => {
  for (const [subfolder, format, names] of [
    ['etcd-jepsen', 'etcd-jepsen', NUMBERS.map((number) => `etcd_${number}.log`)],
    ['kv', 'porcupine-kv', ['c01-ok.txt', 'c01-bad.txt', 'c10-ok.txt', 'c10-bad.txt']],
  ] as const) {
    test.each(names)(`${subfolder}/%s`, (name) => {
      const { model, history } = parseHistory(format, readFileSync(join(folder, subfolder, name), 'utf8'));
      const expected = LINEARIZABLE.test(name) ? 'linearizable' : 'not-linearizable';
      // A bound on steps is the same on every computer: a million take a second or so.
      const budget = { steps: 5_000_000 };
      expect(checkLinearizability(model, history, { budget }).verdict).toBe(expected);
      // The search alone, without the short cut for values that are written once.
      const { uniqueWrites: _, ...searched } = model;
      expect(checkLinearizability(searched, history, { budget }).verdict).toBe(expected);
    });
  }
});
