import type { FlotillaClient } from '@flotilla/client';
import { invalidArgument } from '@flotilla/errors/internal';
import { isSpiffeId } from '@flotilla/node/internal';
import type { Command } from 'commander';
import { clusterCommand, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { expectedServers } from '../cli/credentials.js';
import { printResult } from '../output/print.js';
import { memberOf, pinOf, pinText } from './members.js';

export function certRevokeCommand(): Command {
  return clusterCommand(
    'revoke',
    'refuse a certificate’s key, or a SPIFFE id, for good: in every role, also on open connections',
  )
    .argument('[pin|file...]', 'certificates (PEM), SPKI pins as "flotilla cert show" prints them, or SPIFFE ids')
    .option('--node <node>', 'all keys and ids on record for this node (id or name), also for a removed one')
    .action(async (given: readonly string[], options: ConnectionOptions & { readonly node?: string }) => {
      const { node } = options;
      if (given.length === 0 && node === undefined)
        throw invalidArgument('pin', 'nothing to revoke: give a certificate, a pin or --node');
      const named = await Promise.all(given.map(pinOf));
      await withClient(options, async (client) => {
        const revoked = [...new Set([...named, ...(node === undefined ? [] : await pinsOfNode(client, node))])];
        await client.admin.certificates.revoke(revoked);
        const lines = revoked.map((pin) => `revoked ${pinText(pin)}`);
        if (expectedServers(options, process.env) !== undefined && !revoked.some(isSpiffeId))
          lines.push('a workload gets a new key at its next renewal. To shut it out, revoke its SPIFFE id');
        printResult(options, { revoked }, lines);
      });
    });
}

async function pinsOfNode(client: FlotillaClient, node: string): Promise<readonly string[]> {
  const { id, spkiPins, spiffeIds = [] } = await memberOf(client, node);
  const pins = [...spkiPins, ...spiffeIds];
  if (pins.length > 0) return pins;
  throw invalidArgument('node', `no key is on record for node ${id}. Give its certificate instead`);
}

export function certRevokedCommand(): Command {
  return clusterCommand('revoked', 'list the pins of revoked keys, and the revoked SPIFFE ids').action(
    async (options: ConnectionOptions) => {
      const { revoked } = await withClient(options, ({ admin }) => admin.certificates.list());
      printResult(options, { revoked }, revoked.length === 0 ? ['no certificate is revoked'] : revoked);
    },
  );
}
