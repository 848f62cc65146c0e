import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { printResult } from '../output/print.js';

/** `flotilla machine resume-effects`: ends the wait of a restored cluster, and of imported instances. */
export function resumeEffectsCommand(): Command {
  return clusterCommand('resume-effects', 'let effects run after a restore of the cluster, or an import').action(
    async (options: ConnectionOptions) => {
      const resumed = await withClient(options, (client) => client.resumeEffects());
      printResult(options, { resumed }, [resumed ? 'resumed the effects' : 'no effects were paused']);
    },
  );
}
