import { expect, test } from 'vitest';
import { type Host, requireSupportedNode } from './node-version.js';

const host = (node: string, userAgent?: string): Host => ({
  process: { versions: { node } },
  ...(userAgent === undefined ? {} : { navigator: { userAgent } }),
});

test.each<[string, string | undefined]>([
  ['18.20.8', undefined],
  ['20.20.2', undefined],
  ['24.21.0', 'Node.js/24'],
  ['25.9.0', 'Node.js/25'],
])('Node %s is refused with the version needed and the version found', (version, userAgent) => {
  expect(() => requireSupportedNode(host(version, userAgent))).toThrow(
    `needs Node 26 or newer; this is Node ${version}`,
  );
});

test.each<[string, Host]>([
  ['Node 26', host('26.0.0', 'Node.js/26')],
  ['Node 27', host('27.0.0', 'Node.js/27')],
  ['Deno', host('24.2.0', 'Deno/2.8.0')],
  ['Bun', host('22.6.0', 'Bun/1.2.0')],
  ['workerd', host('20.0.0', 'Cloudflare-Workers')],
  ['a page with a polyfill of process', host('16.0.0', 'Mozilla/5.0')],
  ['a polyfill without a version', host('')],
  ['a host without process', {}],
])('%s is accepted', (_name, accepted) => {
  expect(() => requireSupportedNode(accepted)).not.toThrow();
});
