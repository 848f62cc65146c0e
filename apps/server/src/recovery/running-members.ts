import { checkMajorityIsGone, type ClusterRecoveryReport } from '@flotilla/cluster/internal';
import { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
import { isObject } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';

const FLAG = '--others-are-gone';

/**
 * Refuses a recovery while the cluster lives. It needs no certificate of the cluster: a failed handshake also shows
 * that a server runs.
 *
 * @throws {FlotillaError} UnsafeMembershipChange, InvalidConfig
 */
export async function refuseIfClusterLives(report: ClusterRecoveryReport): Promise<void> {
  if (report.others.length === 0) return;
  const { createAuthority, createLeaf, openAuthority } = await import('@flotilla/node/internal/issue');
  const { transportsOf } = await import('@flotilla/node/internal/transports');
  const nowMs = systemRuntime.wallClock();
  const { cert: ca, key } = await createAuthority('flotilla recover', 1, nowMs);
  const request = { role: 'client', name: 'recover', clientRole: 'client', days: undefined } as const;
  const tls = { ca, ...(await createLeaf(await openAuthority(ca, key), request, nowMs)) };
  await using stack = new AsyncDisposableStack();
  const transports = transportsOf({ tls, allowPlain: true }).map((transport) => stack.use(transport));
  await checkMajorityIsGone(report, systemRuntime, transports, lacksQuic).catch((error: unknown) => {
    if (isFlotillaError(error, 'InvalidConfig'))
      throw withAdvice(error, `If you know that the other members are stopped for good, add ${FLAG}`);
    if (isFlotillaError(error, 'UnsafeMembershipChange'))
      throw withAdvice(error, `If those servers have lost their data, stop them. If they are strangers, add ${FLAG}`);
    throw error;
  });
}

function lacksQuic({ cause }: FlotillaError): boolean {
  return isObject(cause) && (cause['code'] === 'NativeLibraryMissing' || cause['code'] === 'Unsupported');
}

function withAdvice<Code extends ErrorCode>({ code, message, details }: FlotillaError<Code>, advice: string): Error {
  return new FlotillaError(code, { message: `${message.slice(`${code}: `.length)}. ${advice}`, details });
}
