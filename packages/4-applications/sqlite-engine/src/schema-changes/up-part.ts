// Many tools keep a migration and the statements that undo it in one file, and mark the two parts with comments.
import { shown } from '@flotilla/errors/internal';
import { type Comment, commentsOf, firstToken, statementsOf } from '../sql/tokens.js';

/** Those of dbmate, goose, sql-migrate, rambler, Play, MyBatis and tern. */
const TOOL_MARKER =
  /^(?:(?:migrate: ?|\+goose |\+migrate |rambler |!)(?<part>up|down)s?\b|\/\/ ?@undo\b|-* ?create above \/ drop below)/;
/** Those of the npm packages `sqlite` and `node-pg-migrate`, also between ornaments. */
const PLAIN_MARKER = /^\W*(?:(?:migrat(?:e|ion)|direction)\W+)?(?<part>up|down)(?: migration)?\W*$/;
const ANY_UNDO_WORD = /down|undo|roll ?back|revert|reverse|backward|drop below/i;
const UNDO_WORD = /\b(?:(?:tear)?down(?:grade|s)?|undo|roll ?back|revert|reverse|backwards?(?!\w|\W*(?:in)?compat))\b/;
/** A comment that begins like this is a marker, however long its explanation is. */
const UNDO_LABEL =
  /^\W*(?:(?:down|undo|roll ?back|revert|reverse)(?: (?:migration|script|section|instructions?|steps?|statements|commands|sql)\b|\s*[:(-])|to (?:undo|roll ?back|revert|reverse)(?: this\b|\s*[,:]))/;
/**
 * A comment with more words is not a marker. One before the first statement may well be the title of a step forward.
 */
const MARKER_WORDS_MAX = { first: 1, later: 6 };
const REMOVING: ReadonlySet<string | undefined> = new Set(['drop', 'delete', 'update', 'replace', 'with']);

/** The part of a script that is to run. */
export interface UpPart {
  readonly sql: string;
  /** Why it is not sure which statements of the script undo it. */
  readonly doubt: string | undefined;
}

/** A comment that begins a part. */
interface Marker {
  readonly comment: Comment;
  readonly isUp: boolean;
}

export function upPartOf(script: string): UpPart {
  // That spares a large dump the search for comments. Liquibase keeps whole statements in its comments.
  if (!ANY_UNDO_WORD.test(script) || /^\W*liquibase formatted sql/i.test(script))
    return { sql: script, doubt: undefined };
  const comments = [...commentsOf(script)];
  const ofTool = markersAmong(comments, TOOL_MARKER);
  if (ofTool.some(({ isUp }) => !isUp)) return { sql: partsOf(script, ofTool).up, doubt: undefined };

  const free = comments.filter(({ isWithinStatement }) => !isWithinStatement);
  const plain = ofTool.length > 0 ? [] : markersAmong(free, PLAIN_MARKER);
  const { up, down } = partsOf(script, plain);
  const firstDown = plain.find(({ isUp }) => !isUp)?.comment;
  // "Up" and "Down" may also be the headings of rows. A part that only adds cannot undo another that only adds.
  if (firstDown !== undefined && firstToken(down) !== undefined && !removes(up) && !removes(down))
    return { sql: script, doubt: doubtAbout(firstDown) };
  const unknown = (plain.length > 0 ? [...commentsOf(up)] : free).find(mayBeMarker);
  return { sql: up, doubt: unknown && removes(up) ? doubtAbout(unknown) : undefined };
}

function markersAmong(comments: readonly Comment[], pattern: RegExp): Marker[] {
  return comments.flatMap((comment) => {
    const match = comment.isTrailing ? null : pattern.exec(wordsOf(comment));
    return match === null ? [] : { comment, isUp: match.groups?.['part'] === 'up' };
  });
}

function partsOf(script: string, markers: readonly Marker[]): { readonly up: string; readonly down: string } {
  const parts = { up: [] as string[], down: [] as string[] };
  let [from, part]: [number, 'up' | 'down'] = [0, 'up'];
  for (const { comment, isUp } of markers) {
    if (isUp === (part === 'up')) continue;
    parts[part].push(script.slice(from, comment.start));
    [from, part] = [comment.start, isUp ? 'up' : 'down'];
  }
  parts[part].push(script.slice(from));
  // The last statement of a part may lack its semicolon.
  const [up, down] = [parts.up.join(';\n'), parts.down.join(';\n')];
  // A script that undoes nothing stays whole, since stored histories and checksums have all of its text.
  return { up: parts.up.length === 1 && firstToken(down) === undefined ? script : up, down };
}

/** A comment that ends with a semicolon holds its statement itself. */
function mayBeMarker(comment: Comment): boolean {
  const { isWithinStatement, hasStatementBefore, hasStatementAfter } = comment;
  const text = wordsOf({ ...comment, text: comment.text.replaceAll(/_|(?<=[a-z])(?=[A-Z])/g, ' ') });
  const count = (text.replaceAll(/migration|script|section|roll /g, '').match(/\w+/g) ?? []).length;
  // A comment behind a statement usually describes that statement.
  const wordsMax = hasStatementBefore && !comment.isTrailing ? MARKER_WORDS_MAX.later : MARKER_WORDS_MAX.first;
  const isMarker = count <= wordsMax || [UNDO_LABEL, TOOL_MARKER, PLAIN_MARKER].some((marker) => marker.test(text));
  return !isWithinStatement && hasStatementAfter && isMarker && UNDO_WORD.test(text) && !text.endsWith(';');
}

function removes(script: string): boolean {
  for (const statement of statementsOf(script)) {
    const verb = firstToken(statement);
    if (verb === 'alter' ? /\b(?:drop|rename)\b/i.test(statement) : REMOVING.has(verb)) return true;
  }
  return false;
}

function wordsOf({ text }: Comment): string {
  return text.slice(2).replace(/\*\/$/, '').trim().toLowerCase().replaceAll(/\s+/g, ' ');
}

function doubtAbout({ text }: Comment): string {
  return (
    `the comment ${shown(text.trim())} may begin a part that undoes the migration. If it does, write "-- migrate:down" ` +
    'above it, and "-- migrate:up" after that part. Otherwise end the file with "-- migrate:down"'
  );
}
