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
    ...nodes.slice(0, 1).map(({ http }) => `Watch it in a browser: ${http}/console`),
    'Ctrl-C stops the cluster; the data is kept.',
  ].join('\n');
}
