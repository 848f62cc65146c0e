import type { FlotillaClient, MemberReport } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { certificateFacts, readCertificates } from '@flotilla/node/internal';
import { Command } from 'commander';
import { readText } from '../certificates/certificate-files.js';
import {
  addConnectionOptions,
  type ConnectionOptions,
  givenTimeout,
  interruption,
  withClient,
} from '../cli/connection.js';
import { wholeNumber } from '../cli/whole-number.js';
import { NotFound } from '../errors/not-found.js';
import { withLiveness } from '../health/known-nodes.js';
import { numberRanges } from '../output/number-ranges.js';
import { json, line } from '../output/print.js';
import { withProgress } from '../output/progress.js';
import { table } from '../output/table.js';

/** `flotilla members`: the cluster's nodes, and changes of them. */
export function membersCommand(): Command {
  const command = new Command('members').description('the nodes of the cluster');
  for (const child of [listCommand(), addCommand(), removeCommand(), replaceCommand(), keepCommand(), pinCommand()])
    command.addCommand(child);
  return command;
}

function listCommand(): Command {
  return addConnectionOptions(new Command('list'))
    .description('show the nodes with their replicas')
    .option('--all', 'also nodes that have left')
    .action(async (options: ConnectionOptions & { readonly all?: true }) => {
      const known = await withClient(options, async ({ admin }) =>
        withLiveness(...(await Promise.all([admin.members.list(), admin.statuses()]))),
      );
      const members = options.all === true ? known : known.filter(({ state }) => state !== 'decommissioned');
      if (options.json === true) json(members);
      else
        process.stdout.write(
          table(
            ['ID', 'NAME', 'STATE', 'ADDRESS', 'VOTER OF', 'LEARNER OF', 'LEADER OF'],
            members.map((member) => [
              member.id,
              { text: member.name },
              {
                text: `${member.state}${member.voter ? '' : ', never votes'}${member.reachable ? '' : ', unreachable'}`,
              },
              member.addresses[0] ?? '-',
              numberRanges(member.voterOf),
              numberRanges(member.learnerOf),
              numberRanges(member.leaderOf),
            ]),
          ),
        );
    });
}

function addCommand(): Command {
  return addConnectionOptions(new Command('add'))
    .description('reserve an id for a new node, and say how to start it')
    .option('--node-id <id>', 'a certain id', wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action(async (options: ConnectionOptions & { readonly nodeId?: number }) => {
      const added = await withClient(options, async ({ admin }) => {
        return await admin.members.add(options.nodeId === undefined ? {} : { nodeId: options.nodeId }, {
          timeoutMs: options.timeoutMs,
        });
      });
      if (options.json === true) json(added);
      else {
        line(`node ${added.nodeId} may join. Start it with a data folder and addresses of its own:`);
        line(
          `  flotilla serve --node-id ${added.nodeId} --seeds ${added.seeds.join(',')} --data-folder <folder> --listen <address> --http <address>`,
        );
      }
    });
}

function removeCommand(): Command {
  return addConnectionOptions(new Command('remove').argument('<node>', 'id or name'))
    .description('move a node’s replicas to other nodes, remove it, and wait until that is done')
    .action(async (node: string, options: ConnectionOptions, command: Command) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        const work = client.admin.members.remove(id, { signal: interruption(), ...givenTimeout(command) });
        await followed(client, `removing node ${id}`, id, work);
        if (options.json === true) json({ removed: id });
        else line(`node ${id} is out of the cluster; its process may be stopped`);
      });
    });
}

function replaceCommand(): Command {
  return addConnectionOptions(new Command('replace').argument('<old>', 'id or name').argument('<new>', 'id or name'))
    .description('replace a node with another one, and wait until that is done')
    .action(async (oldNode: string, newNode: string, options: ConnectionOptions, command: Command) => {
      await withClient(options, async (client) => {
        const [before, after] = [await memberOf(client, oldNode), await memberOf(client, newNode)];
        const how = { signal: interruption(), ...givenTimeout(command) };
        const work = client.admin.members.replace(before.id, after.id, how);
        await followed(client, `replacing node ${before.id} by ${after.id}`, before.id, work);
        if (options.json === true) json({ removed: before.id, by: after.id });
        else line(`node ${after.id} has taken the place of node ${before.id}`);
      });
    });
}

function keepCommand(): Command {
  return addConnectionOptions(new Command('keep').argument('<node>', 'id or name'))
    .description('call off the removal of a node: it keeps the replicas that it still has')
    .action(async (node: string, options: ConnectionOptions) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.keep(id, { timeoutMs: options.timeoutMs });
        if (options.json === true) json({ kept: id });
        else line(`node ${id} stays in the cluster`);
      });
    });
}

interface PinOptions extends ConnectionOptions {
  readonly add?: readonly string[];
  readonly remove?: readonly string[];
}

function pinCommand(): Command {
  return addConnectionOptions(new Command('pin').argument('<node>', 'id or name'))
    .description('pin or unpin a node’s public key; peers accept the node only with a pinned key')
    .option('--add <pin|file...>', 'SPKI pins as "flotilla cert show" prints them, or certificates (PEM)')
    .option('--remove <pin|file...>', 'pins or certificates to unpin; connections that use them are closed')
    .action(async (node: string, options: PinOptions) => {
      const add = await Promise.all((options.add ?? []).map(pinOf));
      const remove = await Promise.all((options.remove ?? []).map(pinOf));
      if (add.length + remove.length === 0) throw invalid('pin', 'nothing to change: give --add or --remove');
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.pin(id, { add, remove }, { timeoutMs: options.timeoutMs });
        if (options.json === true) json({ node: id, added: add, removed: remove });
        else {
          for (const pin of add) line(`node ${id} may show the key ${pin}`);
          for (const pin of remove) line(`node ${id} may no longer show the key ${pin}`);
        }
      });
    });
}

/** A pin as given, or that of a certificate's file. */
async function pinOf(text: string): Promise<string> {
  if (/^[0-9a-f]{64}$/i.test(text)) return text.toLowerCase();
  const pem = await readText(text, 'Give a file with a certificate, or 64 hexadecimal digits');
  return certificateFacts(readCertificates(pem, text)[0]).spkiPin;
}

/**
 * A member by id or name.
 * @throws {NotFound} when there is none; {FlotillaError} InvalidArgument when the name is not unique
 */
export async function memberOf({ admin }: FlotillaClient, idOrName: string): Promise<MemberReport> {
  const members = await admin.members.list();
  const matching = members.filter((member) => String(member.id) === idOrName || member.name === idOrName);
  // A server that came back empty has the name of the nodes that it was before.
  const present = matching.filter(({ state }) => state !== 'decommissioned');
  const found = present.length > 0 ? present : matching.slice(-1);
  const [only] = found;
  if (only !== undefined && found.length === 1) return only;
  const known = members
    .map((member) => (member.name === '' ? String(member.id) : `${member.id} (${member.name})`))
    .join(', ');
  if (found.length === 0) throw new NotFound(`there is no node "${idOrName}"; there are ${known}`);
  throw invalid(
    'node',
    `"${idOrName}" names ${found.length} nodes; give the id: ${found.map(({ id }) => id).join(' or ')}`,
  );
}

function invalid(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument, reason } });
}

/** Shows progress as the number of groups in which the node no longer votes. */
async function followed(client: FlotillaClient, title: string, leaving: number, work: Promise<void>): Promise<void> {
  await withProgress(title, work, async () => {
    const member = (await client.admin.members.list()).find((one) => one.id === leaving);
    return (member?.voterOf.length ?? 0) + (member?.learnerOf.length ?? 0);
  });
}
