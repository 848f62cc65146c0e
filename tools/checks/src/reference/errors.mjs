// The reference of errors, from the table of codes and the comments of their details.
import { ERROR_CODES } from '../../../../packages/1-basics/errors/src/error-meanings.ts';
import { read } from '../workspace.mjs';
import { code, commentText } from './markdown.mjs';

const DETAILS = 'packages/1-basics/errors/src/error-details.ts';

/** Throws for a code whose comment lacks the remedy or one of the details. */
export function errorsReference() {
  const members = read(DETAILS).matchAll(/^ {2}\/\*\*([^]*?)\*\/\s+(\w+):/gm);
  const comments = new Map([...members].map(([, comment, name]) => [name, commentText(comment)]));
  return Object.entries(ERROR_CODES).flatMap(([name, { meaning, outcome, details }]) => {
    const comment = comments.get(name) ?? '';
    const missing = ['What to do:', ...Object.keys(details).map(code)].filter((part) => !comment.includes(part));
    if (missing.length > 0) throw new Error(`${DETAILS}: the comment of ${name} lacks ${missing.join(', ')}`);
    return [`## ${name}`, `${meaning} Outcome: ${code(outcome)}.`, comment.replace('What to do:', '**$&**')];
  });
}
