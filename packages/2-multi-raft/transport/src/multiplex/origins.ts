import { invalidOption } from './carrier-options.js';

/** The pages of this computer, on any port. A site whose name resolves to this computer still sends its own origin. */
export const LOCAL_ORIGINS: readonly string[] = /* @__PURE__ */ ['localhost', '127.0.0.1', '[::1]'].flatMap((host) => [
  `http://${host}:*`,
  `https://${host}:*`,
]);

/** Schemes of web views and extensions, such as `capacitor:`. URL reports their origin as `null`. */
const WEB_VIEW_ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/[^\s/?#@*\\]+$/i;
/** Pages without an origin, and pages that Android's web view loads from files. */
const NAMED_ORIGINS: ReadonlySet<string> = new Set(['null', 'file://']);
const ANY_PORT = /^(https?:\/\/(?:\[[^\]]+\]|[^:/]+)):\*$/i;

/**
 * Returns a test for the header `Origin`. An entry is an exact origin, or stands for any port: `http://localhost:*`.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function originMatcher(origins: readonly string[]): (origin: string) => boolean {
  const allowed = new Set(origins.map(canonicalOrigin));
  return (origin) =>
    !origin.includes('*') && (allowed.has(origin) || allowed.has(`${origin.replace(/:\d{1,5}$/, '')}:*`));
}

/**
 * Checks an origin in the form that browsers and web views send (RFC 6454 section 6.2), or with `*` as its port.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function canonicalOrigin(given: string): string {
  if (NAMED_ORIGINS.has(given)) return given;
  const [, withoutPort] = ANY_PORT.exec(given) ?? [];
  const origin = withoutPort ?? given;
  const written = origin.replace(/\/$/, '');
  const url = URL.canParse(origin) && !origin.includes('*') ? new URL(origin) : undefined;
  if (url !== undefined && url.origin !== 'null' && url.origin === written.toLowerCase()) {
    return withoutPort === undefined ? url.origin : `${url.origin}:*`;
  }
  const [, scheme] = WEB_VIEW_ORIGIN.exec(written) ?? [];
  if (url?.origin === 'null' && scheme !== undefined) return scheme.toLowerCase() + written.slice(scheme.length);
  throw invalidOption(
    'allowedOrigins',
    `must be an origin such as https://host, https://host:port, http://localhost:* or capacitor://localhost, got ${JSON.stringify(given)}`,
  );
}
