// The Markdown pages of the repository and their programs.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programs } from './examples.mjs';
import { filesBelow, read, root } from './workspace.mjs';

/** The paths of all pages. */
export const pages = [
  'README.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  ...['docs', 'packages', 'apps', 'tools', 'examples'].flatMap((top) =>
    filesBelow(top, (path) => path.endsWith('.md')),
  ),
];

/** The programs of the pages for users: { page, file, code, line, output, runs }. */
export const examples = pages
  .filter((page) => !page.startsWith('tools/'))
  .flatMap((page) =>
    programs(read(page)).map((program) => ({
      ...program,
      page,
      file: `${page.replaceAll(/\W/g, '-')}-${program.line}.mts`,
    })),
  );

/** What the examples in doc comments may use without declaring it. */
const PRELUDE = `import { compare, connect, defineMachine, type FlotillaClient, op, replicate, serve, signToken } from 'flotilla';
declare const db: FlotillaClient;
`;

/** The `@example` tags of doc comments, which are only type-checked: { file, code }. */
const commentExamples = filesBelow('packages', (path) => /\/src\/.*\.ts$/.test(path)).flatMap((path) =>
  [...read(path).matchAll(/\* @example\n([^]*?)\*(?:\/| @)/g)].map(([, lines], number) => ({
    file: `${path.replaceAll(/\W/g, '-')}-${number}.mts`,
    code: PRELUDE + lines.replaceAll(/^ *\*( ```.*)?/gm, ''),
  })),
);

/** Writes all examples to `.nx/<name>`, where their imports resolve to the built packages. Returns that folder. */
export function saveExamples(name) {
  const folder = join(root, '.nx', name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const { file, code } of [...examples, ...commentExamples]) {
    writeFileSync(join(folder, file), code);
    // Another example may import it by the name in its first line.
    const [, own] = /^\/\/ (\w+\.m?ts)\n/.exec(code) ?? [];
    if (own !== undefined) writeFileSync(join(folder, own), code);
  }
  return folder;
}
