import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { expect, onTestFinished, test, vi } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { borrowedTransports } from './borrowed-transports.js';

test('a name within the process is not looked up in DNS, which may be slow or know hosts of that name', async () => {
  const ips = ['127.0.0.1', '127.0.0.2'];
  const lookup = vi.spyOn(dns, 'lookup').mockResolvedValue(ips.map((address) => ({ address, family: 4 })) as never);
  syncBuiltinESMExports();
  onTestFinished(() => {
    lookup.mockRestore();
    syncBuiltinESMExports();
  });
  const runtime = manualRuntime();
  const [transport] = borrowedTransports([new MemoryNetwork({ runtime }).transport('a', { runtime })]);
  for (const address of ['mem://a', 'port://a']) expect(await transport?.resolve?.(address)).toEqual([]);
  expect(lookup).not.toHaveBeenCalled();
  expect(await transport?.resolve?.('tcp://servers.test:7101')).toEqual(ips);
});
