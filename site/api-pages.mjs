// The API reference, from the doc comments of what `flotilla` exports. TypeDoc needs the compiler API of TypeScript 6,
// which is why this folder has its own dependencies.
import { join } from 'node:path';
import { Application } from 'typedoc';
import { repository, staged } from './folders.mjs';

const ENTRIES = ['index', 'client', 'browser', 'http', 'tokens', 'testing'];

export async function writeApiPages() {
  const library = join(repository, 'packages/flotilla').replaceAll('\\', '/');
  const typedoc = await Application.bootstrapWithPlugins({
    name: 'API',
    entryPoints: ENTRIES.map((entry) => `${library}/src/${entry}.ts`),
    tsconfig: `${library}/tsconfig.json`,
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
    out: join(staged, 'api'),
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
  });
  const project = await typedoc.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the library');
  for (const entry of project.children) entry.name = entry.name === 'index' ? 'flotilla' : `flotilla/${entry.name}`;
  const bare = project.children.filter(({ comment }) => comment === undefined).map(({ name }) => name);
  if (bare.length > 0) throw new Error(`these entry points have no @module comment: ${bare.join(', ')}`);
  await typedoc.generateOutputs(project);
}
