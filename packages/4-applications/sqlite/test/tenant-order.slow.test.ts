import { expect, test } from 'vitest';
import { tenantCluster } from './tenant-cluster.js';

const PATIENT = { timeoutMs: 100_000 };

test.each([{}, { idempotencyKey: 'key' }])(
  'a command that is aborted on its way takes effect before the next one, or never (%o)',
  async (options) => {
    const member = (await tenantCluster(1)).members[0]!;
    await member.of('a', PATIENT).add('first');
    const aborting = new AbortController();
    const earlier = member.of('a', { ...options, ...PATIENT, signal: aborting.signal }).add('earlier');
    // It is sent in this turn, and its answer needs a write to the disk.
    setImmediate(() => aborting.abort());
    await expect(earlier).rejects.toMatchObject({ code: 'Aborted', outcome: 'unknown' });
    await member.of('a', PATIENT).add('later');
    // A repeat waits for a command with a key that is still on its way.
    if ('idempotencyKey' in options) await member.of('a', { ...options, ...PATIENT }).add('earlier');
    expect((await member.of('a', PATIENT).texts()).join()).toMatch(/^first,(earlier,)?later$/);
  },
);
