import { describe, expect, test } from 'vitest';
import { domainRisks, failureDomains } from './failure-domains.js';

/** The labels of the nodes 1, 2, 3 and so on. */
const labelsOf = (...nodes: string[]): Map<number, string[]> =>
  new Map(nodes.map((labels, at) => [at + 1, labels === '' ? [] : labels.split(',')]));
const namesOf = (...nodes: string[]): string[] => failureDomains(labelsOf(...nodes)).map(({ name }) => name);
const domainsOf = (...nodes: string[]): string[][] =>
  failureDomains(labelsOf(...nodes)).map(({ domains }) => [...domains.values()]);

describe('failure domains', () => {
  test('levels are ordered widest first, whatever the order of the labels', () => {
    expect(namesOf('host=h,rack=1,zone=a,region=eu')).toEqual(['region', 'zone', 'rack', 'host']);
  });

  test('racks with the same number in different zones are different racks', () => {
    expect(domainsOf('zone=a,rack=1', 'rack=1,zone=b')).toEqual([
      ['zone=a', 'zone=b'],
      ['zone=a,rack=1', 'zone=b,rack=1'],
    ]);
  });

  test('prefixes, synonyms and upper case name the same level', () => {
    expect(domainsOf('topology.kubernetes.io/zone=a', 'AZ=a', 'availability_zone=b')).toEqual([
      ['zone=a', 'zone=a', 'zone=b'],
    ]);
  });

  test('a custom label ranks between zones and racks', () => {
    expect(namesOf('hall=x,rack=1,zone=a', 'hall=y,rack=1,zone=a', 'hall=z,rack=2,zone=a')).toEqual([
      'zone',
      'hall',
      'rack',
    ]);
    expect(namesOf('hall=x', 'hall=x', 'hall=y')).toEqual(['hall']);
  });

  test('a label that does not name a location is ignored', () => {
    expect(namesOf('rack=1,disk=a,colour=red', 'rack=2,disk=b,colour=red', 'rack=3,disk=c,colour=blue')).toEqual([
      'rack',
    ]);
  });

  test('a node that names only its zone is in the region of that zone', () => {
    expect(domainsOf('region=eu,zone=a', 'zone=a', '')[1]).toEqual(['region=eu,zone=a', 'region=eu,zone=a']);
  });
});

describe('the risks of a placement', () => {
  const groups = [
    { group: 1, voters: [1, 2, 3] },
    { group: 2, voters: [1, 3, 4] },
  ];

  test('each domain that holds half of a group’s voters is reported once', () => {
    const labels = labelsOf(...['a', 'a', 'b', 'c'].map((zone) => `region=eu,zone=${zone},rack=1`));
    expect(domainRisks(labels, groups)).toEqual([{ domain: 'region=eu,zone=a', nodes: [1, 2], groups: [1] }]);
  });

  test('voters that are down count as lost, and a group without a quorum is left out', () => {
    const labels = labelsOf('zone=a', 'zone=a', 'zone=b', 'zone=b', 'zone=c');
    const degraded = [
      { group: 0, voters: [1, 2, 3, 4, 5], liveVoters: [2, 3, 4, 5] },
      { group: 1, voters: [1, 3, 5], liveVoters: [3] },
    ];
    expect(domainRisks(labels, degraded)).toEqual([{ domain: 'zone=b', nodes: [3, 4], groups: [0] }]);
  });

  test('a cluster’s only zone is a risk, and a cluster without labels reports none', () => {
    expect(domainRisks(labelsOf('zone=a', 'zone=a', 'zone=a', 'zone=a'), groups)).toMatchObject([{ groups: [1, 2] }]);
    expect(domainRisks(labelsOf('', '', '', ''), groups)).toEqual([]);
  });
});
