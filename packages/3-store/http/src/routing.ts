import type { Route } from './route.js';
import { ROUTES } from './routes/routes.js';

export const DOCUMENT_PATH = '/v1/openapi.json';

const BY_PATH = Map.groupBy(ROUTES, (route) => route.path);

/** Each is `/v1/` and one segment. */
export const PATHS: readonly string[] = [...BY_PATH.keys(), DOCUMENT_PATH];

const ANY_PATH = new RegExp(`(?:${PATHS.join('|').replaceAll('.', '\\.')})(?:/|$)`);

/** The routes of a path, one for each method. */
export function routesAt(path: string): readonly Route[] | undefined {
  const restAt = path.indexOf('/', '/v1/'.length);
  if (restAt < 0 || BY_PATH.has(path)) return BY_PATH.get(path);
  const routes = BY_PATH.get(path.slice(0, restAt));
  return routes?.[0]?.rest === undefined ? undefined : routes;
}

/**
 * What a proxy has left before the route; undefined if there is no route. A later route in the path is part of a key.
 */
export function basePathIn(path: string): string | undefined {
  const at = path.search(ANY_PATH);
  return at < 0 ? undefined : path.slice(0, at);
}
