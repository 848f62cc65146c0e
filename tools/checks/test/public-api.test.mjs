// Each exported name is a promise, so a change of the public API must show in a review.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { apiReports } from '../src/public-api.mjs';
import { unexportedTypes } from '../src/unexported-types.mjs';
import { filesBelow, root } from '../src/workspace.mjs';

const reports = apiReports();

test.for([...reports])('%s describes what is exported (to accept a change: npm run api)', async ([path, report]) => {
  await expect(report).toMatchFileSnapshot(join(root, path));
});

test('every type in a public signature of flotilla can be imported (add it to packages/6-entry/flotilla/src/types.ts)', () => {
  expect(unexportedTypes()).toEqual([]);
});

test('every report in api/ belongs to a package', () => {
  expect(filesBelow('api').filter((path) => !reports.has(path))).toEqual([]);
});
