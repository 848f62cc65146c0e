// The kinds and flags of what clients and servers send each other. Without imports here, bundlers inline them.

/** The kinds of message that a client sends. */
export const CLIENT_PROPOSE = 1;
export const CLIENT_READ = 2;
export const CLIENT_CANCEL = 3;
export const CLIENT_WATCH = 4;
export const CLIENT_UNWATCH = 5;
export const CLIENT_PROGRESS = 6;
export const CLIENT_MERGED_READ = 7;
export const CLIENT_WATCH_MORE = 8;

/** Added to the kind of a message that the server may forward. */
export const MAY_RELAY = 64;

export const WATCH_HAS_END = 1;
export const WATCH_PREV_KV = 2;
export const WATCH_NO_PUT = 4;
export const WATCH_NO_DELETE = 8;
export const WATCH_PROGRESS = 16;
export const WATCH_HAS_SPLITS = 32;
export const WATCH_HAS_GROUPS = 64;
export const WATCH_FLAGS = 127;

/** The kinds of message that a server sends. */
export const SERVER_ANSWER = 1;
export const SERVER_WATCH_STARTED = 2;
export const SERVER_WATCH_EVENTS = 3;
export const SERVER_WATCH_PROGRESS = 4;
export const SERVER_WATCH_ENDED = 5;

/** The first byte of an answer's body. */
export const ANSWER_OK = 0;
export const ANSWER_ERROR = 1;

/**
 * Requests with one reply, on the request lane of a connection. A request is a byte of kind: `map` or `ping`, with
 * nothing behind it, `admin`, with an `AdminRequest` as JSON, or `export` or `exportWithExpiry`, with an
 * `ExportRequest`. A reply is a byte 0 and the map (`decodeClusterMap`), the result as JSON, or nothing; or a
 * byte 1 and an encoded error.
 *
 * Three kinds are for tokens, and answered in JSON. `token` presents one for this connection, and gets the ms that it
 * has left. `verify` gets the claims of one. `keyspace` has a flag, whether to create it, and a name; it gets a
 * `KeyspaceEntry` or null.
 *
 * `callOnce` has an idempotency key, the key of an instance's head, and a batch of one command. It gets the outcome.
 * `writeOnce` has an idempotency key, a flag for a step of `update`, and a command. It gets the group and the answer.
 *
 * `relay` has an export request behind it, which a server without a replica forwards. `mapChanges` has a
 * `MapSummary`, and gets the input of `applyMapChanges`.
 */
export const REQUEST_MAP = 1;
export const REQUEST_ADMIN = 2;
export const REQUEST_EXPORT = 3;
export const REQUEST_PING = 4;
export const REQUEST_EXPORT_WITH_EXPIRY = 5;
export const REQUEST_TOKEN = 6;
export const REQUEST_VERIFY = 7;
export const REQUEST_KEYSPACE = 8;
export const REQUEST_RELAY = 9;
export const REQUEST_MAP_CHANGES = 10;
export const REQUEST_CALL_ONCE = 12;
export const REQUEST_WRITE_ONCE = 13;

export const REPLY_OK = 0;
export const REPLY_ERROR = 1;
