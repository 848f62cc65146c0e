import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { checkOwnSeeds } from './startup-checks.js';

/** An address of this computer that is not a loopback address; undefined without a network. */
const outer = Object.values(networkInterfaces())
  .flatMap((each) => each ?? [])
  .find(({ family, internal }) => family === 'IPv4' && !internal)?.address;

const listener = createServer();
let port = 0;

beforeEach(async () => {
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  port = (listener.address() as AddressInfo).port;
});
afterEach(() => new Promise((resolve) => listener.close(resolve)));

const own = () => [`ws://127.0.0.1:${port}`];

describe('seeds', () => {
  test.skipIf(outer === undefined)(
    'are refused if they name an address of this computer that the server does not listen on',
    async () => {
      await expect(checkOwnSeeds([`ws://${outer}:${port}`], own())).rejects.toMatchObject({
        code: 'InvalidConfig',
        details: { key: 'seeds', reason: expect.stringContaining("no seed is this server's own address") },
      });
    },
  );

  test.each([
    ['its own address among them', () => [`ws://${outer ?? '::1'}:${port}`, `ws://127.0.0.1:${port}`]],
    ['an address that has a listener', () => [`ws://localhost:${port}`]],
    ['other servers on loopback addresses', () => [`ws://127.0.0.2:${port}`]],
    ['other ports of this computer', () => [`ws://${outer ?? '::1'}:1`]],
    ['addresses that this computer does not have', () => [`ws://192.0.2.1:${port}`]],
    ['none', () => []],
  ])('are accepted with %s', async (_, seeds) => {
    await checkOwnSeeds(seeds(), own());
  });
});
