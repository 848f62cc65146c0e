import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { applyPatches, PatchDoesNotApply, type PlantedBug } from './planted-bug.js';
import { ALL_BUGS, parseBugs } from './read-bugs.js';
import { SCENARIO_NAMES } from './suite/scenarios/play-scenario.js';

const root = fileURLToPath(new URL('../../../..', import.meta.url));

describe('every planted bug', () => {
  test.each(ALL_BUGS)('$name: each patch applies exactly once and changes something', ({ name, patches }) => {
    expect(patches.length).toBeGreaterThan(0);
    for (const file of new Set(patches.map((patch) => patch.file))) {
      const text = readFileSync(join(root, file), 'utf8');
      expect(applyPatches(name, file, text, patches)).not.toBe(text);
    }
  });

  test.each(ALL_BUGS)('$name: its patches use only private members that exist', ({ patches }) => {
    for (const { file, replace } of patches) {
      const text = readFileSync(join(root, file), 'utf8');
      expect(replace.match(/this\.#\w+/g)?.filter((member) => !text.includes(member)) ?? []).toEqual([]);
    }
  });

  test('has a unique name, a source, an effect and an expected invariant', () => {
    expect(new Set(ALL_BUGS.map(({ name }) => name)).size).toBe(ALL_BUGS.length);
    for (const { name, seen, effect, expected } of ALL_BUGS) {
      expect(
        [seen, effect, expected[0]].every((text) => text !== undefined && text !== ''),
        name,
      ).toBe(true);
    }
  });

  test('names at most one of a scenario, crash points and faults, since only one is tried', () => {
    const ways = ({ scenario, crashPoints, faults }: PlantedBug): number =>
      [scenario, crashPoints, faults].filter((way) => way !== undefined).length;
    expect(ALL_BUGS.filter((bug) => ways(bug) > 1).map(({ name }) => name)).toEqual([]);
  });

  test('names a scenario that exists, if any', () => {
    const known = new Set(SCENARIO_NAMES);
    expect(ALL_BUGS.filter(({ scenario }) => scenario !== undefined && !known.has(scenario))).toEqual([]);
  });
});

describe('a file of bugs', () => {
  test('yields one patch per hunk, including its context lines', () => {
    const text = '=== one\nseen: x\neffect: y\nfound by: a, b\n--- f.ts\n@@\n c\n-old\n+new\n@@\n-gone\n';
    expect(parseBugs('area', text)).toEqual([
      {
        name: 'one',
        area: 'area',
        seen: 'x',
        effect: 'y',
        expected: ['a', 'b'],
        patches: [
          { file: 'f.ts', find: 'c\nold', replace: 'c\nnew' },
          { file: 'f.ts', find: 'gone', replace: '' },
        ],
      },
    ]);
  });

  test('is rejected if it has an unknown field, or a bug without a patch', () => {
    expect(() => parseBugs('area', '=== one\nsaw: x\n--- f.ts\n')).toThrow('unknown field in "saw: x"');
    expect(() => parseBugs('area', '=== one\nseen: x\n')).toThrow('one has no patch');
  });
});

describe('a patch that does not apply', () => {
  const patch = { file: 'a.ts', find: 'x', replace: 'y' };

  test('is refused if its text is missing', () => {
    expect(() => applyPatches('bug', 'a.ts', 'z', [patch])).toThrow(PatchDoesNotApply);
  });

  test('is refused if its text occurs twice', () => {
    expect(() => applyPatches('bug', 'a.ts', 'x x', [patch])).toThrow("planted bug 'bug'");
  });

  test('does not touch other files', () => {
    expect(applyPatches('bug', 'b.ts', 'x', [patch])).toBe('x');
  });
});
