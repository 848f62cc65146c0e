import type { FlotillaClient, MemberReport } from '@flotilla/client';
import { invalidArgument, toFlotillaError } from '@flotilla/errors/internal';
import { certificateFacts, isSpiffeId, readCertificates } from '@flotilla/node/internal';
import { groupList, numberRanges, withLiveness } from '@flotilla/node/internal/health';
import type { Command } from 'commander';
import { readText } from '../certificates/certificate-files.js';
import { leftAccessLines } from '../certificates/left-access.js';
import { clusterCommand, commandGroup, type ConnectionOptions, givenTimeout } from '../cli/command-options.js';
import { interruption, withClient } from '../cli/connection.js';
import { wholeNumber } from '../cli/flag-values.js';
import { ExitCode, NotFound } from '../errors/exit-code.js';
import { withRemovalProgress } from '../moves/removal-progress.js';
import { untilLeadersLeft } from '../moves/until-leaders-left.js';
import { json, printResult } from '../output/print.js';
import { type Cell, printTable } from '../output/table.js';

/** `flotilla members`: the cluster's nodes, and changes of them. */
export function membersCommand(): Command {
  return commandGroup('members', 'the nodes of the cluster', [
    listCommand(),
    addCommand(),
    removeCommand(),
    replaceCommand(),
    keepCommand(),
    cordonCommand(),
    uncordonCommand(),
    pinCommand(),
  ]);
}

function listCommand(): Command {
  return clusterCommand('list', 'show the nodes with their replicas')
    .option('--all', 'also nodes that have left')
    .action(async (options: ConnectionOptions & { readonly all?: true }) => {
      const known = await withClient(options, async ({ admin }) =>
        withLiveness(...(await Promise.all([admin.members.list(), admin.statuses()]))),
      );
      const members = options.all === true ? known : known.filter(({ state }) => state !== 'decommissioned');
      if (options.json === true) return json(members);
      const head = ['ID', 'NAME', 'STATE', 'ADDRESS', 'VOTER OF', 'LEARNER OF', 'LEADER OF'];
      if (members.every(({ spiffeIds }) => spiffeIds === undefined)) return printTable(head, members.map(memberRow));
      const rows = members.map((member) => [...memberRow(member), { text: member.spiffeIds?.join(', ') ?? '-' }]);
      printTable([...head, 'SPIFFE ID'], rows);
    });
}

function memberRow(member: MemberReport & { readonly reachable: boolean }): Cell[] {
  const { id, name, state, voter, reachable, addresses, voterOf, learnerOf, leaderOf, cordon } = member;
  const fullState = `${state}${voter ? '' : ', never votes'}${cordon === undefined ? '' : ', cordoned'}${reachable ? '' : ', unreachable'}`;
  const groups = [voterOf, learnerOf, leaderOf].map(numberRanges);
  return [id, { text: name }, { text: fullState }, addresses[0] ?? '-', ...groups];
}

function addCommand(): Command {
  return clusterCommand('add', 'reserve an id for a new node, and say how to start it')
    .option('--node-id <id>', 'a certain id', wholeNumber(1))
    .action(async (options: ConnectionOptions & { readonly nodeId?: number }) => {
      const { nodeId, timeoutMs } = options;
      const wanted = nodeId === undefined ? {} : { nodeId };
      const added = await withClient(options, ({ admin }) => admin.members.add(wanted, { timeoutMs }));
      printResult(options, added, [
        `node ${added.nodeId} may join. Start it with a data folder and addresses of its own:`,
        `  flotilla serve --node-id ${added.nodeId} --seeds ${added.seeds.join(',')} --data-folder <folder> --listen <address> --http <address>`,
        `In a program, give replicate() or serve() the options nodeId: ${added.nodeId} and these seeds.`,
      ]);
    });
}

function removeCommand(): Command {
  return clusterCommand(
    'remove',
    'move a node’s replicas to other nodes, remove it, revoke its own certificate, and wait until that is done',
  )
    .argument('<node>', 'id or name')
    .action(async (node: string, options: ConnectionOptions, command: Command) => {
      await withClient(options, async (client) => {
        const member = await memberOf(client, node);
        const { id } = member;
        const work = client.admin.members.remove(id, { signal: interruption(), ...givenTimeout(command) });
        await withRemovalProgress(client, `removing node ${id}`, member, work);
        printResult(options, { removed: id }, [
          `node ${id} is out of the cluster; its process may be stopped`,
          ...(await leftAccessLines(client, member)),
        ]);
      });
    });
}

function replaceCommand(): Command {
  return clusterCommand('replace', 'replace a node with another one, and wait until that is done')
    .argument('<old>', 'id or name')
    .argument('<new>', 'id or name')
    .action(async (oldNode: string, newNode: string, options: ConnectionOptions, command: Command) => {
      await withClient(options, async (client) => {
        const [before, after] = [await memberOf(client, oldNode), await memberOf(client, newNode)];
        const how = { signal: interruption(), ...givenTimeout(command) };
        const work = client.admin.members.replace(before.id, after.id, how);
        await withRemovalProgress(client, `replacing node ${before.id} by ${after.id}`, before, work);
        printResult(options, { removed: before.id, by: after.id }, [
          `node ${after.id} has taken the place of node ${before.id}`,
          ...(await leftAccessLines(client, before)),
        ]);
      });
    });
}

function keepCommand(): Command {
  return clusterCommand('keep', 'call off the removal of a node: it keeps the replicas that it still has')
    .argument('<node>', 'id or name')
    .action(async (node: string, options: ConnectionOptions) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.keep(id, { timeoutMs: options.timeoutMs });
        printResult(options, { kept: id }, [`node ${id} stays in the cluster`]);
      });
    });
}

function cordonCommand(): Command {
  return clusterCommand('cordon', 'keep a server from leading, as before maintenance, and wait until it leads nothing')
    .argument('<node>', 'id or name')
    .option(
      '--duration-ms <ms>',
      'end it after this time, from 1s to 7d; until then the server is not replaced if it is down',
      wholeNumber(1),
    )
    .action(async (node: string, options: ConnectionOptions & { readonly durationMs?: number }, command: Command) => {
      const { durationMs, timeoutMs } = options;
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.cordon(id, { durationMs, timeoutMs });
        const kept = await untilLeadersLeft(client, id, givenTimeout(command).timeoutMs);
        printResult(options, { cordoned: id, leaderOf: kept }, [
          kept.length === 0
            ? `node ${id} is cordoned, and leads nothing. It keeps its replicas`
            : `node ${id} is cordoned, but still leads ${groupList(kept)}: no other voter has taken over yet`,
        ]);
        if (kept.length > 0) process.exitCode = ExitCode.refused;
      });
    });
}

function uncordonCommand(): Command {
  return clusterCommand('uncordon', 'let a server lead again')
    .argument('<node>', 'id or name')
    .action(async (node: string, options: ConnectionOptions) => {
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.uncordon(id, { timeoutMs: options.timeoutMs });
        printResult(options, { uncordoned: id }, [`node ${id} may lead again`]);
      });
    });
}

interface PinOptions extends ConnectionOptions {
  readonly add?: readonly string[];
  readonly remove?: readonly string[];
}

function pinCommand(): Command {
  return clusterCommand(
    'pin',
    'pin or unpin a node’s public key or SPIFFE id; peers accept the node only with a pinned one',
  )
    .argument('<node>', 'id or name')
    .option('--add <pin|file...>', 'SPKI pins as "flotilla cert show" prints them, certificates (PEM), or SPIFFE ids')
    .option(
      '--remove <pin|file...>',
      'pins, certificates or SPIFFE ids to unpin; this revokes a key, unless another member has it too',
    )
    .action(async (node: string, options: PinOptions) => {
      const add = await Promise.all((options.add ?? []).map(pinOf));
      const remove = await Promise.all((options.remove ?? []).map(pinOf));
      if (add.length + remove.length === 0) throw invalidArgument('pin', 'nothing to change: give --add or --remove');
      await withClient(options, async (client) => {
        const { id } = await memberOf(client, node);
        await client.admin.members.pin(id, { add, remove }, { timeoutMs: options.timeoutMs });
        const outcome = remove.length === 0 ? undefined : await revocationsOf(client);
        printResult(options, { node: id, added: add, removed: remove }, [
          ...add.map((pin) => `node ${id} may show ${pinText(pin)}`),
          ...remove.map((pin) => `node ${id} may no longer show ${pinText(pin)}; ${outcome?.(pin)}`),
        ]);
      });
    });
}

/** Says of a pin whether it is revoked. The pins have changed by now, so a failure here does not fail the command. */
async function revocationsOf({ admin }: FlotillaClient): Promise<(pin: string) => string> {
  const notRevoked = 'it is NOT revoked: see flotilla cert revoke';
  try {
    const { revoked } = await admin.certificates.list();
    return (pin) => (revoked.includes(pin) ? 'it is revoked' : notRevoked);
  } catch (error) {
    const { message } = toFlotillaError(error);
    return () => `whether it is revoked is not known (${message}): see flotilla cert revoked`;
  }
}

export function pinText(pin: string): string {
  return `the ${isSpiffeId(pin) ? 'id' : 'key'} ${pin}`;
}

/** A pin or a SPIFFE id as given, or the pin of a certificate's file. */
export async function pinOf(text: string): Promise<string> {
  if (/^[0-9a-f]{64}$/i.test(text)) return text.toLowerCase();
  if (isSpiffeId(text)) return text;
  if (/^spiffe:/i.test(text))
    throw invalidArgument('pin', `must be one exact SPIFFE id, such as spiffe://example.org/db, got ${text}`);
  const pem = await readText(text, 'Give a file with a certificate, or 64 hexadecimal digits');
  const { role, spkiPin } = certificateFacts(readCertificates(pem, text)[0]);
  if (role !== 'authority') return spkiPin;
  throw invalidArgument(
    'pin',
    `${text} is the certificate of an authority. Give that of a node or a client (cert.pem)`,
  );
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
  throw invalidArgument(
    'node',
    `"${idOrName}" names ${found.length} nodes; give the id: ${found.map(({ id }) => id).join(' or ')}`,
  );
}
