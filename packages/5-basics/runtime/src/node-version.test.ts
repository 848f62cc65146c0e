import { expect, test } from 'vitest';
import { type Host, requireSupportedNode } from './node-version.js';

const host = (node: string, userAgent?: string): Host => ({
  process: { versions: { node } },
  ...(userAgent === undefined ? {} : { navigator: { userAgent } }),
});

test.each<[string, string | undefined]>([
  ['18.20.8', undefined],
  ['20.20.2', undefined],
  ['22.11.0', 'Node.js/22'],
])('Node %s is refused with the version needed and the version found', (version, userAgent) => {
  expect(() => requireSupportedNode(host(version, userAgent))).toThrow(
    `needs Node 22.12 or newer; this is Node ${version}`,
  );
});

test.each<[string, Host]>([
  ['Node 22.12', host('22.12.0', 'Node.js/22')],
  ['Node 24', host('24.0.0', 'Node.js/24')],
  ['Deno', host('20.11.1', 'Deno/2.1.0')],
  ['Bun', host('22.6.0', 'Bun/1.2.0')],
  ['workerd', host('20.0.0', 'Cloudflare-Workers')],
  ['a page with a polyfill of process', host('16.0.0', 'Mozilla/5.0')],
  ['a polyfill without a version', host('')],
  ['a host without process', {}],
])('%s is accepted', (_name, accepted) => {
  expect(() => requireSupportedNode(accepted)).not.toThrow();
});
