// The reference of events, from the members of the type `ClusterEvent` and their comments.
import { filesBelow, read } from '../workspace.mjs';
import { code, commentText, table } from './markdown.mjs';

/** Captures the comment, the names and the other fields of a type such as `{ readonly name: 'group.added'; … }`. */
const EVENT_TYPE = /(?:\/\*\*((?:(?!\*\/)[^])*)\*\/\s*\| )?\{\s*readonly name: ('\w+\.[^;}]+)([^}]*)\}/g;

/** Throws for an event without a comment. */
export function eventsReference() {
  const rows = matchesIn(['packages/2-multi-raft/cluster/src'], EVENT_TYPE).map(([, comment, names, fields]) => {
    if (comment === undefined) throw new Error(`the type of the event ${names} has no comment`);
    const fieldNames = fields.match(/(?<=readonly )\w+(?=\??:)/g) ?? [];
    return [
      names
        .match(/[\w.]+/g)
        .map(code)
        .join(', '),
      fieldNames.join(', '),
      commentText(comment),
    ];
  });
  rows.sort(([one], [other]) => (one < other ? -1 : 1));
  return [table(['event', 'fields', 'meaning'], rows)];
}

/** The names that a server process passes to its logger. */
export function loggedEvents() {
  const calls = matchesIn(['packages/4-applications/node/src', 'apps/server/src'], /logger\.\w+\(\s*'([\w.]+)'/g);
  return calls.map(([, name]) => name);
}

function matchesIn(folders, pattern) {
  return folders
    .flatMap((folder) => filesBelow(folder, (path) => /(?<!\.test)\.ts$/.test(path)))
    .flatMap((path) => [...read(path).matchAll(pattern)]);
}
