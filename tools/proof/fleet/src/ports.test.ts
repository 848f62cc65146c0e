import { expect, test } from 'vitest';
import { freePort, freePorts, occupy } from './ports.js';

test('concurrent requests get different ports, each request consecutive ones', async () => {
  const ranges = await Promise.all(Array.from({ length: 10 }, () => freePorts(9)));
  expect(new Set(ranges.flat()).size).toBe(90);
  for (const ports of ranges) expect(ports).toEqual(ports.map((_, at) => (ports[0] ?? 0) + at));
});

test('a port that another program listens on is skipped', async () => {
  // The rest of a new block is free, so the next port is one that would be given out.
  const next = ((await freePorts(31)).at(-1) ?? 0) + 1;
  await using _ = await occupy([next]);
  expect(await freePort()).not.toBe(next);
});

test('the first port of a block stays bound, so that no other process claims the block', async () => {
  const [first = 0] = await freePorts(39);
  await expect(occupy([first - 1])).rejects.toThrow('is taken already');
});
