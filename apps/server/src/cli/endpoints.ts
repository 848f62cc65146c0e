import { invalidArgument } from '@flotilla/errors/internal';
import { splitList } from '../config/setting.js';
import { findLocalCluster } from '../dev/cluster-file.js';

/**
 * The addresses to connect to, from the first of: `--endpoints`, FLOTILLA_ENDPOINTS, the local cluster in this folder
 * or a parent, the local cluster started last.
 *
 * @throws {FlotillaError} InvalidArgument if there is no address, or one is invalid
 */
export async function endpointsOf(
  given: string | undefined,
  environment: NodeJS.ProcessEnv,
  cwd: string,
): Promise<readonly string[]> {
  const text = given ?? environment['FLOTILLA_ENDPOINTS'];
  if (text === undefined) {
    const local = await findLocalCluster(cwd);
    if (local !== undefined) return local.nodes.map((node) => node.listen);
    throw invalidArgument(
      'endpoints',
      'no cluster found: start one with "flotilla dev" (or "npm start"), or name one with --endpoints',
    );
  }
  const endpoints = splitList(text);
  if (endpoints.length === 0)
    throw invalidArgument(
      'endpoints',
      '--endpoints is empty; it takes addresses such as ws://127.0.0.1:7101, with commas between them',
    );
  for (const endpoint of endpoints) {
    if (!/^(wss?|quic|wt):\/\/.+/.test(endpoint) || !URL.canParse(endpoint)) {
      throw invalidArgument('endpoints', `"${endpoint}" is not an address; addresses look like ws://127.0.0.1:7101`);
    }
  }
  return endpoints;
}
