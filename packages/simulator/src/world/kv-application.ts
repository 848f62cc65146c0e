import { groupsWithSessions, KvEndpoint, startKvNode } from '@flotilla/kv/endpoint';
import type { Application } from './application.js';

/** The key-value store with exactly-once sessions and its endpoint for clients, as a server runs it. */
export const kvApplication: Application = {
  open({ runtime }) {
    const groups = groupsWithSessions();
    let endpoint: KvEndpoint | undefined;
    return {
      stateMachine: groups.stateMachine,
      startNode: async (options) => {
        const started = await startKvNode({ ...options, groups });
        endpoint = started.endpoint;
        return started.node;
      },
      // An application that wraps this one may start the node itself.
      started: (node) => {
        endpoint ??= new KvEndpoint({ node, groups, runtime });
      },
      stop: async () => endpoint?.stop(),
    };
  },
};
