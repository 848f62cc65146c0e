// Our own rules, which the type checker and the linter cannot check.
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';
import { sourceFiles } from '../src/git.mjs';
import { read, root } from '../src/workspace.mjs';

const files = sourceFiles()
  .filter((path) => !/\.(png|lock|bin|gz)$/.test(path))
  .filter((path) => join(root, path) !== import.meta.filename);
const sources = files.filter((path) => /^(packages|apps|tools|examples)\/.*(?<!\.d)\.(tsx?|mjs)$/.test(path));

const linesOf = (paths) =>
  paths.flatMap((path) =>
    read(path)
      .split('\n')
      .map((text, at) => ({ place: `${path}:${at + 1}`, text })),
  );
const placesOf = (pattern, lines) => lines.filter(({ text }) => pattern.test(text)).map(({ place }) => place);

// `runtime` is the port itself, the ponyfill does not depend on our packages, real files and the console's page
// need real time, and certificates need secret randomness.
const deterministic = linesOf(
  sources
    .filter((path) =>
      /^packages\/[^/]+\/(?!(runtime|quic-transport-ponyfill|storage-node|console|node\/src\/certificates)\/)[^/]+\/src\//.test(
        path,
      ),
    )
    // The simulator names these sources when it finds them in a user's computer.
    .filter((path) => !/\.test\.ts$|\/testdata\/|\/outside-reads\.ts$/.test(path)),
).filter(({ text }) => !/^\s*(\*|\/\/|\/\*)/.test(text));

test.each([
  ['runtime.wallClock()', /\bDate\.now\(|\bnew Date\(\)/],
  ['runtime.now()', /\bperformance\.now\(/],
  ['runtime.random()', /\bMath\.random\(/],
  ['runtime.setTimer()', /\b(setTimeout|setInterval|AbortSignal\.timeout)\(/],
  ['runtime.nextTurn()', /\bsetImmediate\(/],
  ['microtask()', /\bqueueMicrotask\(/],
  ['runtime.randomBytes()', /\bcrypto\.(randomUUID|getRandomValues)\(/],
  ['a comparison by code unit', /\.localeCompare\(/],
  ['an explicit release', /\bWeakRef\b|\bFinalizationRegistry\b/],
])('deterministic code uses %s instead of %s', (_, pattern) => {
  expect(placesOf(pattern, deterministic)).toEqual([]);
});

const everything = linesOf(files);

test.each([
  ['the host name of a registry', /registry\.npmjs|npmjs\.org|proxy\.golang|pypi\.org|deb\.debian/],
  ['a path of one computer', /(^|[\s"'`(=])\/(work|root|home)\/[a-z]/],
  ['a test that is focused, missing or expected to fail', /\b(describe|test|it)\.(only|todo|fails)\(/],
])('no file contains %s', (_, pattern) => {
  expect(placesOf(pattern, everything)).toEqual([]);
});

test.each([
  ['forgets to await a property, which would then never fail', /(?<!await )\bfc\.assert\(/],
  ['is retried', /^\s*(describe|test)\b.*\{.*\bretry: \d/],
  ['mocks a module, which its worker may have loaded for another file', /\bvi\.(mock|doMock)\(/],
])('no test %s', (_, pattern) => {
  expect(placesOf(pattern, everything)).toEqual([]);
});

/** They refuse or convert the single database, and tell whose data that is. */
const NAME_AN_UPGRADE_STEP = [
  'apps/server/src/commands/convert.ts',
  'packages/4-applications/sqlite/src/replicate-sqlite.ts',
];

test('only the folders migrations/ name a release or a cluster level before 11', () => {
  const ofToday = sources
    .filter((path) => /^(packages\/[^/]+|apps)\/[^/]+\/src\//.test(path))
    .filter((path) => !/\.test\.tsx?$|\/src\/migrations\//.test(path) && !NAME_AN_UPGRADE_STEP.includes(path));
  const release = /\b(releases?( before)?|flotilla|since) 0\.([1-9]|10)\b|\blevel ([1-9]|10)\b|\bof 0\.\d+ to 0\.11\b/i;
  expect(placesOf(release, linesOf(ofToday))).toEqual([]);
});

const isFastTest = (path) =>
  /^(packages|apps|tools)\/(.*\/)?(src|test|vitest)\/.*\.test\.ts$/.test(path) && !/\.(slow|deno|browser)\./.test(path);

/** The fast tests, and the helpers in `test/` folders that they import, directly or not. */
const fastTestFiles = new Set(sources.filter(isFastTest));
for (const path of fastTestFiles) {
  for (const [, name] of read(path).matchAll(/\bfrom '(\.[^']+)\.[jt]s';$/gm)) {
    const helper = posix.join(path, '..', `${name}.ts`);
    if (helper.includes('/test/') && sources.includes(helper)) fastTestFiles.add(helper);
  }
}

/** What makes a verdict depend on the computer's speed. CONTRIBUTING.md says what to use instead. */
const REAL_TIME = [
  [
    'sleeps or sets a real timer',
    /\b(setTimeout|setInterval|AbortSignal\.timeout|Atomics\.wait)\(|'node:timers\/promises'/,
  ],
  ['measures elapsed time', /\bperformance\.now\(|\bprocess\.hrtime\b|\bDate\.now\(\) (- [a-z]|[<>])/],
  ['uses the system runtime', /\b(system|basic)Runtime\b/],
  [
    'waits with a deadline of its own',
    /\bvi\.wait(For|Until)\(|(\bexpect|^\s*)\.poll\(|\b(until|within|sleep)\b.* from '@flotilla\/fleet'/,
  ],
];

/** The files that may match `REAL_TIME`, and why. */
const MAY_USE_REAL_TIME = {
  'packages/1-basics/runtime/test/real-io.ts': 'it is what the other tests use instead',
  'packages/1-basics/runtime/test/stepped-runtime.ts': 'it yields to real I/O between steps, and measures nothing',
  'packages/5-proof/simulator/src/machines/outside-reads.test.ts': 'it checks that a read of the clock is reported',
};

const fastTestLines = (isExcepted) =>
  linesOf([...fastTestFiles].filter((path) => path in MAY_USE_REAL_TIME === isExcepted)).filter(
    ({ text }) => !/^\s*(\*|\/\/|\/\*)/.test(text),
  );

test.each(REAL_TIME)('no fast test %s', (_, pattern) => {
  expect(placesOf(pattern, fastTestLines(false))).toEqual([]);
});

test('each file that may use real time still does', () => {
  const places = REAL_TIME.flatMap(([, pattern]) => placesOf(pattern, fastTestLines(true)));
  const using = new Set(places.map((place) => place.split(':')[0]));
  expect(Object.keys(MAY_USE_REAL_TIME).filter((path) => !using.has(path))).toEqual([]);
});

// The formatter wraps code, but no comments. A row of a table cannot be wrapped.
test('no comment is wider than 120 columns', () => {
  expect(placesOf(/^(?=.{121})\s*(\/\/|\/\*\*|\*) (?!\||oxlint)/, linesOf(sources))).toEqual([]);
});
