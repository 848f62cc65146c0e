import { parseAddress } from '@flotilla/routing';

/**
 * Names of the one loopback address that servers usually listen on. Others of 127.0.0.0/8 may each have a server of
 * their own.
 */
const LOOPBACK: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/**
 * Whether an unreachable seed refers to this node by the loopback address of the other IP version, as `ws://[::1]:7101`
 * does for `ws://127.0.0.1:7101`.
 *
 * @param own The listening addresses of this node
 */
export function isOtherLoopbackName(seed: string, own: readonly string[]): boolean {
  const { scheme, host, port } = parseAddress(seed);
  if (!LOOPBACK.has(host)) return false;
  return own.map(parseAddress).some((each) => each.scheme === scheme && each.port === port && LOOPBACK.has(each.host));
}
