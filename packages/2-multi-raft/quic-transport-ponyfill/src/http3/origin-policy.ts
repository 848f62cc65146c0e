// Decides which requests a listener accepts, by path and by the origin of the page.
import { invalidArgument } from '../errors.js';
import type { SessionRequest } from '../session.js';

/** The decision about a request: accept or refuse it, or the HTTP status of the refusal (400 to 599). */
export type Verdict = boolean | number;

/** Which requests a listener accepts. */
export interface AcceptPolicy {
  /**
   * Origins of the pages that may connect, such as `https://example.com`; `*` allows any. Write the origins of web
   * views as they send them (`capacitor://localhost`). `null` means pages without an origin. Default none: any request
   * with an Origin gets 403. Requests without Origin come from programs and are not checked.
   */
  readonly allowedOrigins?: readonly string[] | undefined;
  /** Valid paths, without query; others get 404. Default: all. */
  readonly paths?: readonly string[] | undefined;
  /** Called last. `false` means 403, and an exception 500. */
  readonly accept?: ((request: SessionRequest) => Verdict | Promise<Verdict>) | undefined;
}

/**
 * Checks a policy and returns a function that decides about requests: `undefined` to accept one, otherwise the status
 * of the refusal. Throws {@link QuicError} `InvalidArgument` for an invalid origin, or a path that does not begin with
 * `/`.
 */
export function requestValidator(policy: AcceptPolicy): (request: SessionRequest) => Promise<number | undefined> {
  const origins = new Set((policy.allowedOrigins ?? []).map(canonicalOrigin));
  for (const path of policy.paths ?? []) {
    if (!path.startsWith('/') || path.includes('?'))
      throw invalidArgument(`paths: must begin with / and have no query, got ${JSON.stringify(path)}`);
  }
  return async (request) => {
    const [path = ''] = request.path.split('?');
    if (policy.paths !== undefined && !policy.paths.includes(path)) return 404;
    if (request.origin !== undefined && !origins.has('*') && !origins.has(request.origin)) return 403;
    if (policy.accept === undefined) return undefined;
    try {
      const verdict = await policy.accept(request);
      if (typeof verdict === 'boolean') return verdict ? undefined : 403;
      return Number.isInteger(verdict) && verdict >= 400 && verdict <= 599 ? verdict : 500;
    } catch {
      // An exception in the application's function is not revealed to the peer, which only learns that it was refused.
      return 500;
    }
  };
}

/** Schemes of web views and extensions, such as `capacitor:`. URL reports their origin as `null`. */
const WEB_VIEW_ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/[^\s/?#@*\\]+$/i;
const NAMED_ORIGINS: ReadonlySet<string> = new Set(['*', 'null', 'file://']);

function canonicalOrigin(origin: string): string {
  if (NAMED_ORIGINS.has(origin)) return origin;
  const written = origin.replace(/\/$/, '');
  const url = URL.canParse(origin) && !origin.includes('*') ? new URL(origin) : undefined;
  if (url !== undefined && url.origin !== 'null' && url.origin === written.toLowerCase()) return url.origin;
  const [, scheme] = WEB_VIEW_ORIGIN.exec(written) ?? [];
  if (url?.origin === 'null' && scheme !== undefined) return scheme.toLowerCase() + written.slice(scheme.length);
  throw invalidArgument(
    `allowedOrigins: must be an origin such as https://host, https://host:port or capacitor://localhost, got ${JSON.stringify(origin)}`,
  );
}
