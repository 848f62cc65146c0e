// Who may import whom (docs/internals/architecture.md). knip checks that the sources import only what package.json
// lists.
import { posix } from 'node:path';
import { describe, expect, test } from 'vitest';
import { filesBelow, projects, read } from '../src/workspace.mjs';

/** A package depends only on lower layers. */
const LAYERS = [
  ['errors', 'runtime', 'bytes', 'raft-core'],
  ['wire', 'transport', 'storage', 'routing', 'linearizability', 'quic-transport-ponyfill'],
  ['transport-ws', 'transport-quic', 'transport-message-port', 'storage-node', 'storage-browser'],
  ['cluster', 'protocol'],
  ['kv'],
  ['machine-format'],
  ['client', 'tokens', 'console'],
  ['idempotency'],
  ['gateway', 'http', 'machine'],
  ['tenants', 'source-files'],
  ['sqlite-engine', 'backups'],
  ['testing', 'node', 'tabs'],
  ['simulator', 'sqlite'],
  ['flotilla'],
];
/** Transports and storage engines are passed in by apps, by users, and by the packages that assemble a server. */
const PASSED_IN = LAYERS[2];
const ASSEMBLING = ['node', 'tabs', 'sqlite-engine', 'sqlite', 'flotilla'];
const STANDALONE = ['raft-core', 'linearizability', 'quic-transport-ponyfill'];

/** The code that may import modules of Node. */
const RUNTIME_BOUND =
  /^packages\/[^/]+\/(transport-ws|transport-quic|quic-transport-ponyfill|storage-node|runtime|node|source-files|sqlite|flotilla|linearizability\/src\/main\.ts$)/;

const isProduct = (path) => /\/src\/.*\.tsx?$/.test(path) && !/\.test\.ts$|\/testdata\//.test(path);

/** Each import of the product's sources: { file, target, isDynamic }. A relative target is resolved to a path. */
const imports = projects().flatMap(({ folder }) =>
  filesBelow(folder, isProduct).flatMap((file) =>
    [...read(file).matchAll(/^(?:(?:import|export|\}) [^'\n]*from |import )'([^']+)';$|\bimport\('([^']+)'\)/gm)]
      .map(([, fixed, dynamic]) => ({ name: fixed ?? dynamic, isDynamic: fixed === undefined }))
      .map(({ name, isDynamic }) => ({
        folder,
        file,
        isDynamic,
        target: name.startsWith('.') ? posix.join(file, '..', name) : name,
      })),
  ),
);

function importsOf(prefix) {
  const found = imports.filter(({ file }) => file.startsWith(prefix));
  expect(found, `imports in ${prefix}`).not.toEqual([]);
  return found;
}

describe.each(projects(['packages']))('$folder', ({ folder, name, manifest }) => {
  const short = (full) => full.replace('@flotilla/', '');
  const own = short(name);
  const dependencies = Object.keys(manifest.dependencies ?? {});

  test('depends only on lower layers, and on no transport or storage engine', () => {
    const layer = LAYERS.findIndex((names) => names.includes(own));
    expect(layer, 'its place in LAYERS').not.toBe(-1);
    const allowed = LAYERS.slice(0, layer)
      .flat()
      .filter((other) => ASSEMBLING.includes(own) || !PASSED_IN.includes(other));
    const forbidden = STANDALONE.includes(own)
      ? dependencies
      : dependencies.filter((other) => other.startsWith('@flotilla/') && !allowed.includes(short(other)));
    expect(forbidden).toEqual([]);
  });

  test('needs no app, neither to run nor to be built or tested', () => {
    const apps = projects(['apps']).map((app) => app.name);
    const needed = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies, ...manifest.peerDependencies });
    expect([...needed, ...(manifest.nx?.implicitDependencies ?? [])].filter((other) => apps.includes(other))).toEqual(
      [],
    );
    const code = filesBelow(folder, (path) => /\.(tsx?|mjs|json)$/.test(path));
    expect(code.filter((file) => /(\.\.|\{workspaceRoot\})\/apps\//.test(read(file)))).toEqual([]);
  });
});

test('a family depends only on families with a lower number', () => {
  const familyOf = (folder) => Number.parseInt(folder.split('/')[1], 10);
  const families = new Map(projects(['packages']).map(({ name, folder }) => [name, familyOf(folder)]));
  const upwards = projects(['packages']).flatMap(({ name, folder, manifest }) =>
    Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies, ...manifest.optionalDependencies })
      .filter((other) => families.get(other) > familyOf(folder))
      .map((other) => `${name} > ${other}`),
  );
  expect([[...new Set(families.values())].toSorted(), upwards]).toEqual([[1, 2, 3, 4, 5, 6], []]);
});

test('a package imports others by name, not by path', () => {
  const isPath = (target) => /^(packages|apps|tools)\//.test(target);
  expect(imports.filter(({ folder, target }) => isPath(target) && !target.startsWith(`${folder}/`))).toEqual([]);
});

// The linter's rule against circles ignores imports of types.
test('no files import each other in a circle, not even for their types', () => {
  const moduleOf = (path) => path.replace(/\.[jt]sx?$/, '');
  const byModule = Map.groupBy(imports, ({ file }) => moduleOf(file));
  const finished = new Set();
  const circles = [];
  function visit(module, path) {
    if (path.includes(module)) circles.push([...path.slice(path.indexOf(module)), module].join(' > '));
    else if (!finished.has(module)) {
      for (const { target } of byModule.get(module) ?? []) visit(moduleOf(target), [...path, module]);
      finished.add(module);
    }
  }
  for (const module of byModule.keys()) visit(module, []);
  expect(circles).toEqual([]);
});

test('portable packages import no module of a runtime', () => {
  const portable = importsOf('packages/').filter(({ file }) => !RUNTIME_BOUND.test(file));
  expect(portable.filter(({ target }) => /^(node|jsr|npm):/.test(target))).toEqual([]);
});

test('installing the client brings no code of a server, and the protocol no transport', () => {
  const manifests = new Map(projects(['packages']).map(({ name, manifest }) => [name, manifest]));
  const brought = (name) => [name, ...Object.keys(manifests.get(name)?.dependencies ?? {}).flatMap(brought)];
  expect(brought('@flotilla/client').filter((name) => /^@flotilla\/(cluster|kv|storage)$/.test(name))).toEqual([]);
  expect(brought('@flotilla/protocol')).not.toContain('@flotilla/transport');
});

test('only the files that assemble machines, and three readers, import their migrations', () => {
  const isLegacy = (path) => path.startsWith('packages/4-applications/machine/src/migrations/');
  const found = importsOf('packages/4-applications/machine/src/').filter(
    ({ file, target }) => isLegacy(target) && !isLegacy(file),
  );
  expect([...new Set(found.map(({ file }) => posix.basename(file)))].toSorted()).toEqual([
    'added-fields.ts',
    'call-dispatcher.ts',
    'deploy-record.ts',
    'instances.ts',
    'internal.ts',
    'receipt-format.ts',
  ]);
});

test.each(['host', 'standalone', 'control-plane'])(
  'cluster/src/%s imports only itself, the host and migrations',
  (name) => {
    const outside = new RegExp(`^packages/2-multi-raft/cluster/src/(?!host/|migrations/|${name}/)`);
    expect(
      importsOf(`packages/2-multi-raft/cluster/src/${name}/`).filter(({ target }) => outside.test(target)),
    ).toEqual([]);
  },
);

/** The folders and files at the top of the host. Each imports only earlier ones. */
const HOST_ORDER = [
  'erasable',
  'running-ahead',
  'state-machine',
  'errors',
  'async',
  'options',
  'catalog',
  'peers',
  'group',
  'log',
  'group-set',
  'snapshot',
  'healing',
  'raft-loop',
  'split',
  'session',
];

/** The same for the control plane. */
const CONTROL_PLANE_ORDER = [
  'metadata',
  'config',
  'events',
  'control',
  'progress',
  'placement',
  'leaders',
  'members',
  'bootstrap',
  'split',
  'recovery',
  'rebalancer',
  'repair',
  'admin',
  'node',
  'observability',
  'cluster-node',
  'member-access',
  'member-services',
  'reserved-replica',
  'regain-leadership',
];

test.each([
  ['host', HOST_ORDER],
  ['control-plane', CONTROL_PLANE_ORDER],
])('the folders of the %s import only earlier ones', (name, order) => {
  const top = `packages/2-multi-raft/cluster/src/${name}/`;
  const rank = (path) => order.indexOf(path.slice(top.length).split(/[/.]/)[0]);
  const inner = importsOf(top).filter(({ target }) => target.startsWith(top));
  expect(inner.filter(({ file, target }) => rank(target) === -1 || rank(target) > rank(file))).toEqual([]);
});
