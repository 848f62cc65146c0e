import { type BytesLike, compare, type CompareSpec, exists, missing } from '@flotilla/client';
import * as v from 'valibot';
import { Refusal } from '../refusals.js';
import type { Call } from '../route.js';
import { described } from './fields.js';

const TAG = String.raw`(W/)?"[!#-~\x80-\xff]*"`;
/**
 * A list as in RFC 9110, section 5.6.1, but not an empty one. A single revision may lack its quotes, which shells eat.
 */
const TAGS = v.pipe(
  v.string(),
  v.regex(
    new RegExp(String.raw`^(\*|[0-9]+|[ \t,]*${TAG}([ \t]*,[ \t,]*${TAG})*[ \t,]*)$`),
    'must be * or an ETag such as "12"',
  ),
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
  const tags = header.includes('"') ? header.split('"').filter((_, at) => at % 2 === 1) : [header];
  return tags
    .filter((tag) => /^[1-9]\d*$/.test(tag))
    .map(Number)
    .filter(Number.isSafeInteger);
}

export function matches(header: string, modRevision: number): boolean {
  return header === '*' || revisionsIn(header).includes(modRevision);
}

/** The conditions of a write. Rejects with a Refusal. */
export async function comparesOf({ request, db }: Call, key: BytesLike): Promise<CompareSpec[]> {
  const [match, noneMatch] = [request.header('if-match'), request.header('if-none-match')];
  const compares: CompareSpec[] = [];
  if (match === '*') compares.push(exists(key));
  else if (match !== undefined) {
    const [first, ...others] = revisionsIn(match);
    if (first === undefined) throw conditionFailed();
    // A transaction has no "or", so a read chooses the tag that it compares with.
    const present = others.length === 0 ? undefined : await db.get(key, { keysOnly: true });
    compares.push(compare(key, 'mod', '=', others.find((each) => each === present?.modRevision) ?? first));
  }
  if (noneMatch === '*') compares.push(missing(key));
  else if (noneMatch !== undefined) compares.push(...revisionsIn(noneMatch).map((at) => compare(key, 'mod', '!=', at)));
  return compares;
}

export function conditionFailed(): Refusal {
  return new Refusal(412, 'ConditionFailed', 'the key is not as If-Match or If-None-Match demands; nothing was done');
}
