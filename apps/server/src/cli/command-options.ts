import { Command } from 'commander';
import { wholeNumber } from './flag-values.js';
import { keyspaceNameOrNumber } from './keyspace-values.js';

/** Options of every command that connects to a cluster. */
export interface ConnectionOptions {
  readonly endpoints?: string;
  readonly json?: boolean;
  readonly timeoutMs: number;
  readonly tokenFile?: string;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly spiffeServers?: string;
  readonly allowPlain?: boolean;
}

/** A command that only has subcommands. */
export function commandGroup(name: string, description: string, subcommands: readonly Command[]): Command {
  return subcommands.reduce((group, each) => group.addCommand(each), new Command(name).description(description));
}

/** A command that connects to a cluster. It has the options of {@link ConnectionOptions}. */
export function clusterCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .option('--endpoints <a,b,…>', 'addresses of some servers (or FLOTILLA_ENDPOINTS; default: the local cluster)')
    .option('--json', 'print JSON')
    .option('--timeout-ms <ms>', 'how long a request may take', wholeNumber(1, 3_600_000), 10_000)
    .option('--token-file <file>', 'file with a token, whose rights the command then has (or FLOTILLA_TOKEN)')
    .option('--tls-ca <file>', 'CA that signs the servers (PEM), for wss: and quic: addresses')
    .option('--tls-cert <file>', 'certificate to show to servers (PEM)')
    .option('--tls-key <file>', 'its private key (PEM)')
    .option(
      '--spiffe-servers <a,b,…>',
      'SPIFFE ids that servers must have; /* for all below a path (or FLOTILLA_SPIFFE_SERVERS)',
    )
    .option('--allow-plain', 'allow unencrypted ws: connections to other computers');
}

/** Options of every command that works in one keyspace. */
export interface KeyspaceOptions extends ConnectionOptions {
  /** A name, or the number of a keyspace. */
  readonly keyspace: string | number;
}

/** A command with the options of {@link KeyspaceOptions}. */
export function keyspaceCommand(name: string, description: string): Command {
  const help = 'a name, whose keys share one group; 0: spread over all groups';
  return clusterCommand(name, description).option('--keyspace <name>', help, keyspaceNameOrNumber, 0);
}

/** `--timeout-ms`, if given. Without it, a membership change waits while its data moves. */
export function givenTimeout(command: Command): { readonly timeoutMs?: number } {
  const { timeoutMs } = command.opts<ConnectionOptions>();
  return command.getOptionValueSource('timeoutMs') === 'default' ? {} : { timeoutMs };
}
