import type { SimulatedNode } from '@flotilla/simulator';
import { connectKvClient } from '@flotilla/simulator/internal';
import { expect, GROUP } from './scenario-run.js';
import type { Scenarios } from './scenario.js';

const SECRET = 'a secret that was deleted';

export const ERASURE_SCENARIOS: Scenarios = {
  // The last write of an idle client has returned a deleted value, so its session keeps that as a result.
  'erasure-of-a-result': {
    faultsMs: 20_000,
    workload: { clients: 1 },
    async play(run) {
      await run.leader();
      const client = await connectKvClient(run.cluster, 'eraser', run.cluster.endpoints);
      await client.put('erased', SECRET);
      await client.delete('erased', { prevKv: true });
      await client.admin.erase();
      for (const computer of run.computers)
        expect(!(await hasSecret(computer)), `${computer.name} still has a deleted value after an erasure`);
      await client.close();
    },
  },
};

async function hasSecret({ node }: SimulatedNode): Promise<boolean> {
  const snapshot = node.stateMachine(GROUP).snapshot();
  const chunks = [];
  for await (const chunk of snapshot.read()) chunks.push(chunk);
  snapshot.release();
  return Buffer.concat(chunks).includes(SECRET);
}
