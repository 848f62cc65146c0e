// The API reference, from the doc comments of what `flotilla` and the scoped packages export. TypeDoc needs the
// compiler API of TypeScript 6, which is why this folder has its own dependencies.
import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Application, Converter } from 'typedoc';
import { ENTRY_POINTS, SCOPED_ENTRY_POINTS } from './entry-points.mjs';
import { repository, staged } from './folders.mjs';

const OPTIONS = {
  tsconfig: join(staged, 'tsconfig.api.json'),
  // `npm run typecheck` does that, with the repository's own compiler.
  skipErrorChecking: true,
  excludeProtected: true,
  excludeExternals: true,
  disableSources: true,
  readme: 'none',
  sortEntryPoints: false,
  groupOrder: ['Functions', 'Classes', 'Methods', 'Variables', '*'],
  sort: ['source-order'],
  plugin: ['typedoc-plugin-markdown'],
  entryFileName: 'index',
  hidePageHeader: true,
  useCodeBlocks: true,
  expandParameters: true,
  useHTMLAnchors: true,
  anchorPrefix: 'api-',
  indexFormat: 'table',
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true },
};

export async function writeApiPages() {
  const files = [...ENTRY_POINTS, ...SCOPED_ENTRY_POINTS].map(sourceOf);
  const tsconfig = {
    extends: join(repository, 'tools/tsconfig/node.json'),
    compilerOptions: { lib: ['esnext', 'dom'] },
    files,
  };
  writeFileSync(OPTIONS.tsconfig, JSON.stringify(tsconfig));
  await writePages(ENTRY_POINTS, { name: 'API', out: join(staged, 'api') });
  // One page for each entry point, since a page for each name would slow the build.
  await writePages(SCOPED_ENTRY_POINTS, {
    name: 'Scoped packages',
    out: join(staged, 'api/packages'),
    router: 'module',
  });
}

async function writePages(names, options) {
  const entryPoints = names.map(sourceOf);
  const typedoc = await Application.bootstrapWithPlugins({ ...OPTIONS, ...options, entryPoints });
  typedoc.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const [at, entry] of project.children.entries()) {
      entry.name = names[at];
    }
  });
  const project = await typedoc.convert();
  if (project?.children.length !== names.length) throw new Error(`TypeDoc could not read all of ${names.join(', ')}`);
  const bare = project.children.filter(({ comment }) => comment === undefined).map(({ name }) => name);
  if (bare.length > 0) throw new Error(`these entry points have no @module comment: ${bare.join(', ')}`);
  await typedoc.generateOutputs(project);
}

function sourceOf(entryPoint) {
  const [folder, file = 'index'] = entryPoint.replace('@flotilla/', '').split('/');
  return join(repository, globSync(`packages/*/${folder}/src/${file}.ts`, { cwd: repository })[0]).replaceAll(
    '\\',
    '/',
  );
}
