import { expect, test } from 'vitest';
import { History } from './history.js';
import { Version } from './version.js';

const version = (mod: number): Version => new Version('key', mod, 1, mod, 0, undefined);

test('the history keeps no reference to a dropped version', () => {
  const history = new History();
  for (let mod = 1; mod <= 10; mod++) history.push(version(mod));
  const { versions } = history.slice(history.first);
  history.dropBefore(7);
  expect(versions.filter((held) => held !== undefined).map(({ mod }) => mod)).toEqual([8, 9, 10]);
});

test('positions stay valid when versions are dropped and the array is shifted', () => {
  const history = new History();
  for (let mod = 0; mod < 20_000; mod++) history.push(version(mod));
  for (let position = 0; position < 19_999; position += 777) {
    history.dropBefore(position);
    expect([history.first, history.end, history.at(position).mod, history.at(19_999).mod]).toEqual([
      position,
      20_000,
      position,
      19_999,
    ]);
    expect(history.seek(0)).toBe(position);
  }
});
