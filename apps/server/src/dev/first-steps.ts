import type { LocalNode } from './cluster-file.js';

/**
 * What to try once a local cluster is ready.
 *
 * @param flotilla The command as the user has to type it.
 * @param found The addresses that a command without `--endpoints` would use in this folder.
 */
export function firstSteps(
  flotilla: string,
  nodes: readonly Pick<LocalNode, 'listen' | 'http'>[],
  found: readonly string[],
): string {
  const own = nodes.map(({ listen }) => listen).join(',');
  const endpoints = found.join(',') === own ? '' : ` --endpoints ${own}`;
  return [
    'The cluster is ready. Try, in another terminal in this folder:',
    `  ${flotilla} kv put greeting hello${endpoints}`,
    `  ${flotilla} kv get greeting${endpoints}`,
    ...nodes
      .slice(0, 1)
      .flatMap(({ http }) => [`  curl ${http}/v1/kv/greeting`, `Watch it in a browser: ${http}/console`]),
    'Ctrl-C stops the cluster; the data is kept.',
  ].join('\n');
}

/** How this process was started. */
export interface Invocation {
  /** The real path of the command's file. */
  readonly program: string;
  readonly cwd: string;
  readonly isDeno: boolean;
}

/**
 * The command as the user has to type it. It never makes npx or Deno ask a registry: the package is not published, so
 * its name there could be a stranger's.
 */
export function typedCommand({ program, cwd, isDeno }: Invocation): string {
  const project = /^(.*?[\\/])node_modules[\\/]/.exec(program)?.[1];
  const isClone = project === undefined;
  if (isClone) return 'npx flotilla';
  if (isDeno) return `deno run -A ${quoted(program)}`;
  const isInProject = `${cwd}${project.slice(-1)}`.startsWith(project);
  return isInProject ? 'npx flotilla' : `node ${quoted(program)}`;
}

/** A path as one word of a shell. */
export function quoted(path: string): string {
  return /^[\w./:\\-]+$/.test(path) ? path : `'${path}'`;
}
