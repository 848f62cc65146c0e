import { expect, test } from 'vitest';
import { type DeployRecord, firstDeployOf, withDeploy } from './deploy-record.js';
import { type DeployedRelease, isNewer } from './release.js';

/** Deploys releases with the same migrations. Each is an id, and the parameters of its one command. */
function lastTwoOf(releases: [id: number, parameters: number][]): DeployedRelease[] {
  let record: DeployRecord | undefined;
  return releases
    .map(([id, parameters]) => {
      const release = { id, schema: 1, migrations: [], functions: [{ name: 'add', parameters, words: [] }] };
      record = withDeploy(record, release, { member: 1, members: [1] });
      return { ...release, deploy: record.deploy, firstDeploy: firstDeployOf(record, release)!, reverted: [] };
    })
    .slice(-2);
}

test.for<[string, string, number]>([
  ['a deploy', '1:1 2:1', 2],
  ['a deploy that takes an argument away', '1:2 2:1', 2],
  ['going back from an edit', '1:1 2:1 1:1', 2],
  ['going back from a new argument', '1:1 2:2 1:1', 2],
  ['going back to an argument', '1:2 2:1 1:2', 1],
  ['the same deploy again', '1:1 2:1 1:1 2:1', 2],
  ['the next deploy after going back', '1:1 2:2 1:1 3:1', 3],
])('during %s (%s), release %i is newer', ([, deploys, newer]) => {
  const [one, other] = lastTwoOf(deploys.split(' ').map((each) => each.split(':').map(Number) as [number, number]));
  expect([isNewer(one!, other!), isNewer(other!, one!)]).toEqual([one!.id === newer, other!.id === newer]);
});
