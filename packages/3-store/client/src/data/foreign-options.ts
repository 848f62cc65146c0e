// An unknown option only gets a warning, because programs pass such options and work. That is not enough for one that
// asks for another result, such as an option that a user knows from etcd, Redis, Deno KV, Consul or LevelDB. A call
// refuses those by the patterns below, unless it has an option of that name itself.
//
// Each pattern matches a whole name, in lower case and without `_` and `-`.

/** Another place for the key, as in `{ db: 2 }`. Ignoring it would use the wrong keys. */
export const PLACE = 'keyspace.*|namespace|db|database|bucket|table';

/** An expiry, as in `{ EX: 60 }` or `{ expireIn }`. Ignoring it would keep the key for ever. */
export const EXPIRY = '.*ttl.*|.*expir.*|[ep]x(at)?|maxage|lifetime|lease.*|.*lease';

/**
 * A trial, as in `{ dryRun: true }`, or a key against repeats, as in `{ idempotencyKey }`. Ignoring it would make a
 * change that the caller does not want.
 */
export const RESTRAINT = 'dry.*|preview|plan.*|simulate|idempoten.*';

/** A condition, as in `{ NX: true }` or `{ cas }`. Ignoring it would overwrite a value. */
export const CONDITION: string =
  'if.*|only.*|unless.*|when|where|[nx]x|cas|compar.*|check.*|condition.*|expect.*|.*exists?|prev(value|index)|' +
  'version.*|(mod|create)?rev(ision)?|etag|overwrite|replace|upsert|create(only)?|append|merge|lock|token|fenc.*';

/** Bounds of a range, as in `{ gte, lt }` or `{ recurse: true }`. Ignoring them would take other keys. */
export const BOUNDS =
  '(with|is)?prefix|recurs.*|(range)?(start|end)(key|at)?|from(key)?|to|until|after.*|before|[gl]te?|inclusive|exclusive';

/** A part of a range, as in `{ offset }` or `{ match }`. Ignoring it would read or delete too much. */
export const PAGE = 'limit|max|count|(count|keys|values)only|offset|skip|filter.*|match|pattern|(min|max).*revision';

/** An order, as in `{ reverse: true }`. Ignoring it would give the other end of a range. */
export const ORDER = 'reverse.*|desc(end.*)?|order.*|sort.*|direction';

/** A point in the past, as in `{ rev }` or `{ since }`. Ignoring it would give the present. */
export const HISTORY = '(start|from|at)?rev(ision)?|since|asof|cursor';
