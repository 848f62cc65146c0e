import { isError } from '@flotilla/errors/internal';

/** Causes may form a circle. */
const CAUSES_MAX = 8;

/** In logs and metrics, the route of a request that has no `operationId` in the OpenAPI document. */
export const OTHER_ROUTE = 'other';

/** The fields of the log's line about an answer with the status 500. */
export type Failure = Readonly<Record<'route' | 'cause', string>>;

/** Describes an error with its stack, and those of its causes. */
export function failureOf(thrown: unknown, route: string): Failure {
  const chain = [thrown];
  for (const error of chain) {
    if (isError(error) && error.cause !== undefined && chain.length < CAUSES_MAX) chain.push(error.cause);
  }
  const texts = chain.map((error) => (isError(error) ? error.stack : undefined) ?? String(error));
  return { route, cause: texts.join('\ncaused by ') };
}
