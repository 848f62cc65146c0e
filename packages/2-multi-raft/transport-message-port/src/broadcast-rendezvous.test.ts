import { expect, test } from 'vitest';
import { broadcastRendezvous } from './broadcast-rendezvous.js';

test('a rendezvous works when it opens just after the last one closed', async () => {
  for (let round = 0; round < 2; round++) {
    const rendezvous = broadcastRendezvous({ channel: 'reopened', claimMs: 5 });
    for (const name of ['a', 'b']) await expect(rendezvous.listen(name, () => undefined)).resolves.toBeDefined();
    rendezvous.close();
  }
});
