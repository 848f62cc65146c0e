import type { FlotillaClient } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { printResult } from '../output/print.js';
import { memberOf, pinOf } from './members.js';

export function certRevokeCommand(): Command {
  return clusterCommand('revoke', 'refuse a certificate’s key for good: in every role, also on open connections')
    .argument('[pin|file...]', 'certificates (PEM), or SPKI pins as "flotilla cert show" prints them')
    .option('--node <node>', 'all keys on record for this node (id or name), also for a removed one')
    .action(async (given: readonly string[], options: ConnectionOptions & { readonly node?: string }) => {
      const { node } = options;
      if (given.length === 0 && node === undefined)
        throw invalidArgument('pin', 'nothing to revoke: give a certificate, a pin or --node');
      const named = await Promise.all(given.map(pinOf));
      await withClient(options, async (client) => {
        const revoked = [...new Set([...named, ...(node === undefined ? [] : await pinsOfNode(client, node))])];
        await client.admin.certificates.revoke(revoked);
        const lines = revoked.map((pin) => `revoked the key ${pin}`);
        printResult(options, { revoked }, lines);
      });
    });
}

async function pinsOfNode(client: FlotillaClient, node: string): Promise<readonly string[]> {
  const { id, spkiPins } = await memberOf(client, node);
  if (spkiPins.length > 0) return spkiPins;
  throw invalidArgument('node', `no key is on record for node ${id}. Give its certificate instead`);
}

export function certRevokedCommand(): Command {
  return clusterCommand('revoked', 'list the pins of revoked keys').action(async (options: ConnectionOptions) => {
    const { revoked } = await withClient(options, ({ admin }) => admin.certificates.list());
    printResult(options, { revoked }, revoked.length === 0 ? ['no certificate is revoked'] : revoked);
  });
}
