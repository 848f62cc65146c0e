import { expect, test } from 'vitest';
import { dial, listen, observed } from './sides.js';

test('repeated dials of a name with several addresses reach all of them', async () => {
  const resolve = async () => ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  await using servers = observed({ resolve });
  const first = await listen(servers.transport, 'ws://127.0.0.1:0');
  const { port } = new URL(first.address);
  const second = await listen(servers.transport, `ws://127.0.0.2:${port}`);
  await using side = observed({ resolve });
  for (let dials = 0; dials < 100 && first.accepted.length * second.accepted.length === 0; dials++) {
    const { connection } = await dial(side.transport, `ws://servers.example:${port}`);
    await connection.close();
  }
  expect(first.accepted.length).toBeGreaterThan(0);
  expect(second.accepted.length).toBeGreaterThan(0);
});
