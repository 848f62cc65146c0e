import { signToken } from '@flotilla/tokens';
import { Command, InvalidArgumentError, Option } from 'commander';
import { readText } from '../certificates/certificate-files.js';
import { clusterCommand, commandGroup, type ConnectionOptions } from '../cli/command-options.js';
import { withClient } from '../cli/connection.js';
import { listOf } from '../cli/flag-values.js';
import { keyspaceNameOrNumber } from '../cli/keyspace-values.js';
import { parseNumber, unitOf } from '../config/units.js';
import { printResult } from '../output/print.js';
import { ALL_CHOICES, type GrantFlags, grantsOf } from './token-grants.js';
import { tokenKeyCommand } from './token-key.js';

type Limit = readonly [name: string, value: number];

interface CreateOptions extends GrantFlags {
  readonly key: string;
  readonly subject: string;
  readonly ttl?: number;
  readonly limit?: readonly Limit[];
  readonly json?: boolean;
}

/** `flotilla token`: tokens, and the keys that sign them. */
export function tokenCommand(): Command {
  const commands = [tokenKeyCommand(), createCommand(), revokeCommand()];
  return commandGroup('token', 'tokens that grant access to key prefixes, and their keys', commands).addHelpText(
    'after',
    '\nExample:\n  flotilla token key create --out token-key.json\n' +
      '  flotilla token create --key token-key.json --subject ada --read room/ --write room/ada/',
  );
}

function createCommand(): Command {
  return new Command('create')
    .description('sign a token and print it; needs no cluster')
    .requiredOption('--key <file>', 'the private key, as "flotilla token key create" wrote it')
    .requiredOption('--subject <name>', 'who it is for; leases, limits and revocations belong to the subject')
    .option(
      '--read <key...>',
      'may read and watch these keys; a key that ends in a separator, such as room/, is a prefix',
    )
    .option('--write <key...>', 'may put and delete these keys or prefixes; does not include reading')
    .option('--lock <name...>', 'may use the locks and elections with these names or prefixes')
    .addOption(new Option('--all <what...>', 'grants these for all keys, locks or instances').choices(ALL_CHOICES))
    .option('--keyspace <name>', 'the keyspace of all grants of keys (default: 0)', keyspaceNameOrNumber)
    .option(
      '--machine <name>',
      'the typed machine for the next eight flags; "default" is that of replicate({ machine })',
    )
    .option('--instances <key...>', 'its instances with exactly these keys')
    .option('--instance-prefixes <prefix...>', 'its instances whose keys begin like this; must end in a separator')
    .option('--command <name...>', 'may call these commands on them')
    .option('--query <name...>', 'may call these queries on them')
    .option('--follow', 'may follow their whole state')
    .option('--index <name>', 'may search this index, and run the queries on what it finds')
    .option('--equals <value>', 'only the entries with this value, as for "flotilla machine find"')
    .option('--state', 'a search may bring the whole state')
    .option('--exact', 'each key, lock or instance is a whole name, even if it ends in a separator')
    .option('--ttl <duration>', 'how long it is valid, such as 30s, 12h or 365d (default: 10m)', durationMs)
    .option('--limit <name=N...>', 'a limit of the subject, such as writesPerSecond=50; "none" lifts it', listOf(limit))
    .option('--json', 'print JSON')
    .action(async (options: CreateOptions) => {
      const { subject, ttl: ttlMs = 600_000 } = options;
      const grants = grantsOf(options);
      const limits = options.limit && Object.fromEntries(options.limit);
      const key = await readText(options.key, 'Make a key first: flotilla token key create');
      const token = await signToken(key, { subject, grants, ttlMs, limits });
      printResult(options, { token, subject, grants, ttlMs }, [token]);
    });
}

/** A plain number is refused, since it may mean seconds or milliseconds. */
function durationMs(text: string): number {
  const ms = unitOf('ttlMs')?.parse(text) ?? Number.NaN;
  if (ms >= 1_000) return ms;
  throw new InvalidArgumentError('It must be at least a second, with a unit: 30s, 10m, 12h or 365d.');
}

function limit(text: string): Limit {
  const [, name = '', given = ''] = /^(\w+)=(.+)$/.exec(text) ?? [];
  const value = given === 'none' ? Infinity : parseNumber(given, unitOf(name));
  if (!Number.isNaN(value)) return [name, value];
  throw new InvalidArgumentError('It must look like writesPerSecond=50, writeBytes=1MB or watches=none.');
}

function revokeCommand(): Command {
  return clusterCommand('revoke', 'refuse the tokens that a subject has got until now, also on open connections')
    .argument('<subject>', 'as in its tokens')
    .action(async (subject: string, options: ConnectionOptions) => {
      await withClient(options, ({ admin }) => admin.tokens.revoke(subject));
      printResult(options, { revoked: subject }, [`the tokens of "${subject}" are revoked; new ones will work`]);
    });
}
