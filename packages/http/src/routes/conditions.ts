import { type BytesLike, compare, type CompareSpec, exists, missing } from '@flotilla/client';
import * as v from 'valibot';
import type { ApiRequest } from '../exchange.js';
import { Refusal, unprocessable } from '../refusals.js';
import { described } from './fields.js';

/** A revision may lack its quotes, which shells eat. */
const TAGS = v.pipe(
  v.string(),
  v.regex(/^(\*|[0-9]+|(W\/)?"[!#-+.-~-]*"( *, *(W\/)?"[!#-+.-~-]*")*)$/, 'must be * or an ETag such as "12"'),
);

export const CONDITION_HEADERS: v.ObjectEntries = {
  'if-match': described(TAGS, 'Only if the key has this ETag; with *, only if it exists.'),
  'if-none-match': described(TAGS, 'Only if the key does not have this ETag; with *, only if it is missing.'),
};

export function etagOf(modRevision: number): string {
  return `"${modRevision}"`;
}

/** The revisions that a header names. Other tags match nothing. Proxies that compress make tags weak. */
function revisionsIn(header: string): number[] {
  const tags = header.split(',').map((tag) => /^ *(?:W\/)?"?([1-9]\d{0,14})"? *$/.exec(tag)?.[1]);
  return tags.filter((digits) => digits !== undefined).map(Number);
}

export function matches(header: string, modRevision: number): boolean {
  return header === '*' || revisionsIn(header).includes(modRevision);
}

/** The conditions of a write. @throws {Refusal} */
export function comparesOf(request: ApiRequest, key: BytesLike): CompareSpec[] {
  const [match, noneMatch] = [request.header('if-match'), request.header('if-none-match')];
  const compares: CompareSpec[] = [];
  if (match === '*') compares.push(exists(key));
  else if (match !== undefined) {
    const [revision, another] = revisionsIn(match);
    if (revision === undefined) throw conditionFailed();
    if (another !== undefined) throw unprocessable('If-Match must name one ETag in a write');
    compares.push(compare(key, 'mod', '=', revision));
  }
  if (noneMatch === '*') compares.push(missing(key));
  else if (noneMatch !== undefined) compares.push(...revisionsIn(noneMatch).map((at) => compare(key, 'mod', '!=', at)));
  return compares;
}

export function conditionFailed(): Refusal {
  return new Refusal(412, 'ConditionFailed', 'the key is not as If-Match or If-None-Match demands; nothing was done');
}
