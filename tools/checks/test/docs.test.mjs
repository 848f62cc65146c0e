// The pages: their links lead somewhere, their examples compile and run, and their commands fetch nothing of ours.
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { excerpts } from '../src/examples.mjs';
import { examples, pages, saveExamples } from '../src/pages.mjs';
import { run } from '../src/processes.mjs';
import { registryFetches } from '../src/registry-fetches.mjs';
import { environment } from '../src/user-computer.mjs';
import { exists, filesBelow, read, root } from '../src/workspace.mjs';

test('every relative link leads to a file, and to a heading if it names one', () => {
  expect(pages.flatMap((page) => brokenLinks(page).map((target) => `${page}: ${target}`))).toEqual([]);
});

test('the table of contents has every page of the manual', () => {
  const contents = read('docs/README.md');
  const manual = pages.filter((page) => /^docs\/.+\//.test(page));
  expect(manual.filter((page) => !contents.includes(`](${page.replace('docs/', '')})`))).toEqual([]);
});

test('every flag that a page gives to flotilla is in the reference', () => {
  const flagsIn = (text) => text.match(/--[a-z][\w-]+/g) ?? [];
  const known = new Set([
    '--version',
    ...flagsIn(read('docs/reference/commands.md') + read('docs/reference/settings.md')),
  ]);
  const unknown = pages.flatMap((page) =>
    (read(page).match(/(?<=^|`|do |npx )flotilla [^`|\n]*/gm) ?? [])
      .filter((command) => flagsIn(command).some((flag) => !known.has(flag)))
      .map((command) => `${page}: ${command}`),
  );
  expect(unknown).toEqual([]);
});

test('every excerpt is in its file, apart from indentation', () => {
  const unindented = (code) => code.replaceAll(/^ +/gm, '');
  const outdated = pages.flatMap((page) =>
    excerpts(read(page))
      .filter(({ path, code }) => !unindented(read(path)).includes(unindented(code)))
      .map(({ line }) => `${page}:${line}`),
  );
  expect(outdated).toEqual([]);
});

describe('unpublished packages', () => {
  test('no page, example or deployment file fetches one from a registry', () => {
    const found = [
      ...pages,
      ...filesBelow('deploy'),
      ...filesBelow('examples', (path) => /\.(ts|html)$/.test(path)),
    ].flatMap((path) => registryFetches(read(path)).map((line) => `${path}: ${line}`));
    expect(found).toEqual([]);
  });

  test.for([
    'npm install flotilla',
    'Type `npm i -g ws flotilla@0.3.0` first.',
    'pnpm add @flotilla/client',
    'deno run --allow-all npm:@flotilla/server dev',
    "import { connect } from 'jsr:@flotilla/client';",
    "import { connect } from 'https://esm.sh/flotilla/client';",
    'npx --yes @flotilla/server dev',
    'npx flotilla dev',
    "execFileSync('npx', ['flotilla', 'cert']);",
  ])('%s counts as a fetch', (line) => {
    expect(registryFetches(`${line}\nnpm start`)).toEqual([line]);
  });

  test('npx flotilla is allowed after an installation from a tarball', () => {
    expect(registryFetches('npm install ./flotilla-*.tgz\nnpx flotilla dev')).toEqual([]);
  });
});

describe('examples', () => {
  const cwd = saveExamples('examples');
  const runnable = examples.filter(({ runs }) => runs);

  test('all pass the type checker, also those that cannot run here', async () => {
    const compilerOptions = {
      noEmit: true,
      allowImportingTsExtensions: true,
      // As `tsc --init` sets them.
      strict: true,
      noUncheckedIndexedAccess: true,
      exactOptionalPropertyTypes: true,
      verbatimModuleSyntax: true,
      isolatedModules: true,
      noUncheckedSideEffectImports: true,
      moduleDetection: 'force',
      skipLibCheck: true,
      target: 'es2024',
      module: 'nodenext',
      lib: ['esnext', 'dom'],
      types: ['node'],
    };
    writeFileSync(join(cwd, 'deno.d.ts'), read('examples/deno.d.ts'));
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    expect(await run(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', '.'], { cwd })).toBe('');
  });

  test('those with SQL run on a real member, and not in memory', () => {
    const inMemory = runnable.filter(({ code }) => code.includes('sqliteInMemory('));
    expect(inMemory.map(({ page, line }) => `${page}:${line}`)).toEqual([]);
  });

  for (const { page, line, file, output } of runnable) {
    test(`${page}:${line} runs and prints what the page shows`, async () => {
      expect(await run(process.execPath, [file], { cwd, env: environment() })).toEqual(output ?? expect.any(String));
    });
  }
});

test.for([
  ['signIn', 7],
  ['isAllowed', 3],
  ['transfer', 11],
  ['enqueue', 51],
])('the recipe with %s takes at most %i lines', ([name, linesMax]) => {
  const { code } = examples.find(
    (example) =>
      example.page.endsWith('recipes.md') && example.code.includes('const db = ') && example.code.includes(name),
  );
  const [, application] = /^const db = .*\n([^]+)^\/\/ Try it\./m.exec(code);
  expect(application.split('\n').filter((line) => line !== '').length).toBeLessThanOrEqual(linesMax);
});

function brokenLinks(page) {
  const text = read(page).replaceAll(/```[\s\S]*?```/g, '');
  const targets = [...text.matchAll(/\]\(([^)\s]+)\)|<img src="([^"]+)"/g)].map(([, link, image]) => link ?? image);
  return targets.filter((target) => {
    if (/^[a-z]+:/.test(target)) return false;
    const [path, anchor = ''] = target.split('#');
    const file = path === '' ? page : join(dirname(page), path);
    if (!exists(join(root, file))) return true;
    return anchor !== '' && file.endsWith('.md') && !anchors(read(file)).includes(anchor);
  });
}

function anchors(text) {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .trim()
      .replaceAll(' ', '-'),
  );
}
