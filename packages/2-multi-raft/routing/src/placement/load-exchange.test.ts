import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type LoadPiece, planLoadExchange } from '../internal.js';

const anywhere = (): boolean => true;
const piece = (group: number, node: number, load: number): LoadPiece => ({ group, node, load, mayGoTo: anywhere });

const loadOf = (pieces: readonly LoadPiece[], node: number): number =>
  pieces.reduce((sum, each) => sum + (each.node === node ? each.load : 0), 0);
const countOf = (pieces: readonly LoadPiece[], node: number): number =>
  pieces.filter((each) => each.node === node).length;

describe('relieving the hottest node', () => {
  test('nodes with equally many pieces swap a hot piece for a cold one', () => {
    const pieces = [piece(1, 1, 500), piece(2, 1, 400), piece(3, 2, 10), piece(4, 2, 20)];
    expect(planLoadExchange(pieces, [1, 2])).toEqual([
      { group: 1, from: 1, to: 2 },
      { group: 4, from: 2, to: 1 },
    ]);
  });

  test('one piece moves if the hot node has one piece more', () => {
    const pieces = [piece(1, 1, 500), piece(2, 1, 400), piece(3, 2, 10)];
    expect(planLoadExchange(pieces, [1, 2])).toEqual([{ group: 2, from: 1, to: 2 }]);
  });

  test('nothing moves within 20 % above the mean, or if a single piece causes the load', () => {
    expect(planLoadExchange([piece(1, 1, 600), piece(2, 1, 580), piece(3, 2, 500), piece(4, 2, 500)], [1, 2])).toEqual(
      [],
    );
    expect(planLoadExchange([piece(1, 1, 900), piece(2, 2, 10)], [1, 2])).toEqual([]);
    expect(planLoadExchange([piece(1, 1, 0), piece(2, 2, 0)], [1, 2])).toEqual([]);
    expect(planLoadExchange([], [])).toEqual([]);
    expect(planLoadExchange([piece(1, 1, 40), piece(2, 1, 50), piece(3, 2, 1)], [1, 2])).toEqual([]);
  });

  test('a piece moves only to an allowed node', () => {
    const fixed = { ...piece(1, 1, 500), mayGoTo: (node: number) => node === 3 };
    const pieces = [fixed, piece(2, 1, 0), piece(3, 2, 10), piece(4, 3, 20)];
    expect(planLoadExchange(pieces, [1, 2, 3])).toEqual([]);
    expect(planLoadExchange([fixed, piece(2, 1, 400), piece(3, 2, 10), piece(4, 3, 20)], [1, 2, 3])).toEqual([
      { group: 2, from: 1, to: 2 },
    ]);
  });

  test('exchanges terminate, never raise the peak load, and keep counts within one of each other', async () => {
    const cluster = fc.record({
      nodes: fc.integer({ min: 1, max: 6 }),
      loads: fc.array(fc.nat(1000), { maxLength: 30 }),
    });
    await fc.assert(
      fc.property(cluster, ({ nodes, loads }) => {
        const ids = Array.from({ length: nodes }, (_, at) => at + 1);
        let pieces = loads.map((load, at) => piece(at + 1, (at % nodes) + 1, load));
        for (let round = 0; ; round++) {
          expect(round).toBeLessThan(300);
          const moves = planLoadExchange(pieces, ids);
          if (moves.length === 0) return;
          const hottest = Math.max(...ids.map((id) => loadOf(pieces, id)));
          const target = new Map(moves.map(({ group, to }) => [group, to]));
          pieces = pieces.map((each) => ({ ...each, node: target.get(each.group) ?? each.node }));
          for (const { to } of moves) expect(loadOf(pieces, to)).toBeLessThan(hottest);
          const counts = ids.map((id) => countOf(pieces, id));
          expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
        }
      }),
      { seed: 14 },
    );
  });
});

describe('wherever a move would help', () => {
  const piecesOf = (loads: readonly (readonly number[])[]): LoadPiece[] =>
    loads.flatMap((own, at) =>
      own.map((load, place) => ({ group: 1_000 * at + place, node: at + 1, load, mayGoTo: () => true })),
    );

  test.each([1_000, 100_000])('a node with one key of %i requests does not keep another from being relieved', (hot) => {
    const pieces = piecesOf([
      [hot, 0],
      [400, 400],
      [0, 0],
      [0, 0],
    ]);
    expect(planLoadExchange(pieces, [1, 2, 3, 4])[0]).toMatchObject({ from: 2 });
  });

  test('many light pieces move, although no single one would matter', () => {
    const pieces = piecesOf([10, 1].map((load) => Array.from({ length: 300 }, () => load)));
    expect(planLoadExchange(pieces, [1, 2], undefined, { exchangesMax: 5 })).toHaveLength(10);
  });

  test('with prefersLoad, a heavy piece moves alone if nothing can come back', () => {
    const pieces = piecesOf([
      [400, 400],
      [0, 0],
    ]).map((piece) => ({ ...piece, mayGoTo: () => piece.node === 1 }));
    expect(planLoadExchange(pieces, [1, 2])).toEqual([]);
    expect(planLoadExchange(pieces, [1, 2], undefined, { prefersLoad: true })).toHaveLength(1);
  });
});
