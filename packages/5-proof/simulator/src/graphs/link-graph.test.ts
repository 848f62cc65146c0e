import { describe, expect, test } from 'vitest';
import { CLOUDFLARE, directedCuts, dutyOf, fiveNodeGraphs, HOWARD_ABRAHAM, type LinkGraph } from './link-graph.js';

const countOf = (graphs: readonly LinkGraph[], duty: string): number =>
  graphs.filter((graph) => dutyOf(graph) === duty).length;

test('three computers have 64 distinct sets of cut directions', () => {
  const graphs = directedCuts();
  expect(new Set(graphs.map(({ name }) => name)).size).toBe(64);
  expect(graphs.map(({ cut }) => cut.length).toSorted((a, b) => a - b)).toEqual(
    [1, 6, 15, 20, 15, 6, 1].flatMap((count, cut) => Array.from({ length: count }, () => cut)),
  );
});

describe('what a cluster must do with permanently cut links', () => {
  test('three computers must serve if two are connected both ways, and otherwise have no leader', () => {
    const graphs = directedCuts();
    // Each of the three pairs has four states, and three of them are not connected both ways. So 3^3 graphs have no
    // such pair.
    expect([countOf(graphs, 'serve'), countOf(graphs, 'serve-if-level'), countOf(graphs, 'refuse')]).toEqual([
      37, 0, 27,
    ]);
  });

  test('a ring of one-way links cannot have a leader', () => {
    const ring: LinkGraph = {
      name: 'ring',
      nodes: ['n1', 'n2', 'n3'],
      cut: [
        ['n1', 'n3'],
        ['n2', 'n1'],
        ['n3', 'n2'],
      ],
    };
    expect(dutyOf(ring)).toBe('refuse');
  });

  test('five computers must serve if three are fully connected, or if one reaches two others and the logs are equal', () => {
    expect([dutyOf(HOWARD_ABRAHAM), dutyOf(CLOUDFLARE)]).toEqual(['serve', 'serve']);
    const star = fiveNodeGraphs().find(({ name }) => name === '1-2 1-3 1-4 1-5');
    expect(star && dutyOf(star)).toBe('serve-if-level');
  });
});

test('31 of the 34 graphs of five computers have a connected majority', () => {
  const graphs = fiveNodeGraphs();
  expect(graphs).toHaveLength(31);
  // Shapes by number of links. Complements make the counts symmetric, except for the three shapes that are left out.
  const byLinks = Array.from(
    { length: 11 },
    (_, links) => graphs.filter(({ cut }) => 20 - cut.length === 2 * links).length,
  );
  expect(byLinks).toEqual([0, 0, 1, 4, 6, 6, 6, 4, 2, 1, 1]);
});
