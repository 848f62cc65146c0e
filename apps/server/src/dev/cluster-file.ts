import { dirname, join, resolve } from 'node:path';
import { MalformedText } from '@flotilla/bytes/internal/text-file';
import { invalidConfig } from '@flotilla/errors/internal';
import { isNotCapable, readTextFile, stateFolder } from '@flotilla/node/internal';

/** One server of a local cluster. */
export interface LocalNode {
  readonly name: string;
  /** Its address for peers and clients, a ws: URL. */
  readonly listen: string;
  readonly http: string;
  readonly folder: string;
  /** Its configuration file, for `flotilla serve --config`. */
  readonly config: string;
}

/** The file by which the other commands and the next `flotilla dev` find a local cluster. */
export interface ClusterFile {
  readonly version: 1;
  /** Data groups, fixed when the cluster was founded. */
  readonly groups: number;
  /** Voters of each data group when the cluster was founded. */
  readonly replicationFactor: number;
  readonly nodes: readonly LocalNode[];
  /** The cluster was ready once and a server still has data. Empty servers then join instead of bootstrapping. */
  readonly founded?: boolean;
  /** Process id of the `flotilla dev` that runs the servers, or ran them last. */
  readonly supervisor?: number | undefined;
}

/** Name of the file in the folder of a local cluster. */
export const CLUSTER_FILE = 'local-cluster.json';

/** The folder of a local cluster when none is named: `.flotilla` below the working folder. */
export function defaultFolder(cwd: string): string {
  return join(cwd, '.flotilla');
}

/** Reads the file of the cluster in `folder`; undefined when there is none. @throws InvalidConfig when it is damaged */
export async function readClusterFile(folder: string): Promise<ClusterFile | undefined> {
  const path = join(folder, CLUSTER_FILE);
  const message = `${path} is damaged; it only holds addresses: remove it, and the next start creates it again`;
  const damaged = (cause?: unknown): Error => invalidConfig(CLUSTER_FILE, 'damaged', { message, cause });
  let parsed: ClusterFile;
  try {
    parsed = JSON.parse(await readTextFile(path)) as ClusterFile;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error instanceof MalformedText || error instanceof SyntaxError ? damaged(error) : error;
  }
  const isNode = (node: LocalNode): boolean =>
    [node.name, node.listen, node.http, node.folder, node.config].every((field) => typeof field === 'string');
  if (
    parsed.version !== 1 ||
    !isCount(parsed.groups) ||
    !isCount(parsed.replicationFactor) ||
    !Array.isArray(parsed.nodes) ||
    !parsed.nodes.every(isNode)
  )
    throw damaged();
  return parsed;
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

/**
 * Finds the local cluster for commands without an endpoint: the one in this folder or a parent, else the one that was
 * started last.
 */
export async function findLocalCluster(cwd: string): Promise<ClusterFile | undefined> {
  for (let folder = resolve(cwd); ; folder = dirname(folder)) {
    const file = await readClusterFile(defaultFolder(folder));
    if (file !== undefined) return file;
    if (dirname(folder) === folder) break;
  }
  try {
    const { folder } = JSON.parse(await readTextFile(lastClusterFile())) as { folder?: unknown };
    return typeof folder === 'string' ? await readClusterFile(folder) : undefined;
  } catch (error) {
    if (isNotCapable(error)) throw error;
    // The record of the last cluster is missing or unreadable.
    return undefined;
  }
}

/** The file that names the folder of the cluster started last. */
export function lastClusterFile(): string {
  return join(stateFolder(), 'last-local-cluster.json');
}
