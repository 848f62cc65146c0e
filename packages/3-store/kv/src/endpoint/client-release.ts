import { incompatibleVersion } from '@flotilla/errors/internal';
import { hasCapability } from '@flotilla/wire/internal';

/**
 * Refuses a client that would miss keyspaces, or write backups without databases. A hello names no release, so its
 * newest capability stands for the release.
 *
 * @throws {FlotillaError} IncompatibleVersion
 */
export function checkClientRelease(hello: Uint8Array): void {
  if (hasCapability(hello, 'backsUpDatabases')) return;
  const message = 'this client is too old for the cluster. Upgrade its Flotilla to release 0.11 or later';
  throw incompatibleVersion('release 0.11 or later', 'an earlier release', message);
}
