// The settings that the command and the library read in the same way.
import { relative, resolve } from 'node:path';
import { invalidConfig } from '@flotilla/errors/internal';
import type { ServerConfig } from './server-config.js';

/** The grace of a stop is the default timeout of a call, so each running call ends by itself. */
export const SERVER_DEFAULTS = { startWaitMs: 5_000, stopGraceMs: 10_000, tlsReloadMs: 60_000 } as const;

/** A day. */
const MS_MAX = 86_400_000;

export function mountOf(dataFolder: string, mount: string | undefined): string | undefined {
  if (mount === undefined) return undefined;
  const path = resolve(mount);
  if (!relative(path, dataFolder).startsWith('..')) return path;
  throw invalidConfig('dataMount', `${path} does not contain the data folder, ${dataFolder}`);
}

export function tlsFiles(ca?: string, cert?: string, key?: string): ServerConfig['tls'] {
  if (ca === undefined && cert === undefined && key === undefined) return undefined;
  if (ca === undefined || cert === undefined || key === undefined) {
    throw invalidConfig(
      'tlsCa',
      'tlsCa, tlsCert and tlsKey go together: nodes authenticate each other, or stay on loopback',
    );
  }
  return { ca, cert, key };
}

export function milliseconds(key: string, value = 0): number {
  if (Number.isInteger(value) && value >= 0 && value <= MS_MAX) return value;
  throw invalidConfig(key, `must be an integer from 0 to ${MS_MAX} milliseconds, got ${value}`);
}
