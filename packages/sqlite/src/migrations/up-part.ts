// Many tools keep a migration and the statements that undo it in one file, and mark the two parts with comments.
import { shown } from '@flotilla/errors/internal';
import { lineCommentsOf } from '../sql/tokens.js';

/** Those of dbmate, goose, sql-migrate, Play, MyBatis and tern. */
const TOOL_MARKER =
  /^(?:(?:migrate:|\+goose |\+migrate |!)(?<part>up|down)s?\b|\/\/ ?@undo\b|-* ?create above \/ drop below)/;
/** Those of the npm packages `sqlite` and `node-pg-migrate`, also between ornaments. */
const PLAIN_MARKER = /^\W*(?:migrat(?:e|ion)\W+)?(?<part>up|down)(?: migration)?\W*$/;
/** A comment that may be the marker of another tool. One that ends with a semicolon holds its statement itself. */
const POSSIBLE_MARKER = /^\W*(?:\w+[:.] ?|(?<=[+@])\w+ )?(?:down|downgrade|undo|rollback|revert)\b(?!.*;$)/;
/** Spares a large dump the search for comments. */
const ANY_MARKER_WORD = /--.*(?:down|undo|rollback|revert|drop below)/i;

/** The part of a script that is to run. */
export interface UpPart {
  readonly sql: string;
  /** Why the script may have a "down" part that is not marked in a known way. */
  readonly doubt: string | undefined;
}

export function upPartOf(script: string): UpPart {
  if (!ANY_MARKER_WORD.test(script)) return { sql: script, doubt: undefined };
  const parts: string[] = [];
  // Liquibase keeps whole statements in its comments.
  let isSure = /^\W*liquibase formatted sql/i.test(script);
  let doubt: string | undefined;
  let upFrom: number | undefined = 0;
  for (const { text, start, isWithinStatement, hasStatementBefore, hasStatementAfter } of lineCommentsOf(script)) {
    const words = text.slice('--'.length).trim().toLowerCase().replaceAll(/\s+/g, ' ');
    const ofTool = TOOL_MARKER.exec(words);
    isSure ||= ofTool !== null;
    const mayBePlain = !isSure && !isWithinStatement;
    const marker = ofTool ?? (mayBePlain ? PLAIN_MARKER.exec(words) : null);
    if (marker?.groups?.['part'] === 'up') {
      upFrom ??= start;
    } else if (marker !== null) {
      if (upFrom !== undefined) parts.push(script.slice(upFrom, start));
      upFrom = undefined;
    } else if (mayBePlain && upFrom !== undefined && hasStatementBefore && hasStatementAfter) {
      if (POSSIBLE_MARKER.test(words)) doubt ??= doubtAbout(text);
    }
  }
  if (upFrom !== undefined) parts.push(script.slice(upFrom));
  // The last statement of a part may lack its semicolon.
  return { sql: parts.join(';\n'), doubt };
}

function doubtAbout(comment: string): string {
  return (
    `the comment ${shown(comment.trim())} may begin a part that undoes the migration. ` +
    'If it does, write "-- migrate:down" above it. Otherwise begin the file with "-- migrate:up"'
  );
}
