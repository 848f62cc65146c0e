import { readFile } from 'node:fs/promises';
import { invalidArgument } from '@flotilla/errors/internal';
import { denoHere, readPemFile, SpiffePolicy, type TlsFiles } from '@flotilla/node/internal';
import { splitList } from '../config/setting.js';
import type { ConnectionOptions } from './command-options.js';

/** What a command shows to servers, and whom it trusts. */
export interface Credentials {
  readonly token: string | undefined;
  readonly tls: TlsFiles | undefined;
  /** `--tls-ca` alone, which needs a token. */
  readonly authority?: string;
}

/** @throws {FlotillaError} InvalidArgument */
export async function readCredentials(
  { tokenFile, tlsCa, tlsCert, tlsKey }: Omit<ConnectionOptions, 'timeoutMs'>,
  environment: NodeJS.ProcessEnv,
): Promise<Credentials> {
  // An empty variable is refused later, as any invalid token. To ignore it could give the command more rights.
  const token = tokenFile === undefined ? variableIn(environment, 'FLOTILLA_TOKEN') : await readToken(tokenFile);
  if (tlsCert === undefined && tlsKey === undefined) {
    if (tlsCa === undefined) return { token, tls: undefined };
    if (token !== undefined) return { token, tls: undefined, authority: await readPem(tlsCa) };
  }
  if (tlsCa === undefined || tlsCert === undefined || tlsKey === undefined) {
    throw invalidArgument(
      'tls',
      '--tls-ca, --tls-cert and --tls-key must be given together; with a token, --tls-ca is enough',
    );
  }
  return { token, tls: { ca: await readPem(tlsCa), cert: await readPem(tlsCert), key: await readPem(tlsKey) } };
}

/** The SPIFFE ids that a command expects of servers, if any. @throws {FlotillaError} InvalidConfig */
export function expectedServers(
  { spiffeServers }: Pick<ConnectionOptions, 'spiffeServers'>,
  environment: NodeJS.ProcessEnv,
): SpiffePolicy | undefined {
  const ids = spiffeServers ?? variableIn(environment, 'FLOTILLA_SPIFFE_SERVERS');
  return SpiffePolicy.ofClient(ids === undefined ? undefined : splitList(ids));
}

/** On Deno, a command with `--endpoints` needs no permission for variables. */
function variableIn(environment: NodeJS.ProcessEnv, variable: string): string | undefined {
  const permission = denoHere()?.permission({ name: 'env', variable }) ?? 'granted';
  return permission === 'granted' ? environment[variable] : undefined;
}

/** The error does not show the path, since the user may have given the token in its place. */
async function readToken(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch(({ code }: NodeJS.ErrnoException) => {
    throw invalidArgument('--token-file', `must name a file that contains a token; it cannot be read (${code})`);
  });
}

async function readPem(path: string): Promise<string> {
  return await readPemFile(path).catch((cause: unknown) => {
    throw invalidArgument('tls', `${path} cannot be read: ${(cause as Error).message}`);
  });
}
