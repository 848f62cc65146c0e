import { utf8Decode, utf8Encode } from '@flotilla/bytes';
import { decodeError, encodeError, FlotillaError } from '@flotilla/errors';
import { invalidArgument } from './command-check.js';
import { decodeExportBody, encodeExportBody, type ExportRequest } from './group-export.js';

/**
 * Requests with one reply, on the request lane of a connection. A request is a byte of kind: `map` or `ping`, with
 * nothing behind it, `admin`, with an {@link AdminRequest} as JSON, or `export`, with an {@link ExportRequest}. A reply
 * is a byte 0 and the map (`decodeClusterMap`), the result as JSON, or nothing; or a byte 1 and an encoded error.
 */
const RequestKind = { map: 1, admin: 2, export: 3, ping: 4 } as const;
const REPLY_OK = 0;
const REPLY_ERROR = 1;
/** An admin request is never longer. */
const ADMIN_REQUEST_BYTES_MAX = 65_536;

/** An admin request. Any node accepts it, and forwards changes to the responsible leader. */
export type AdminRequest =
  /** The status of the asked node. Works without a leader. */
  | { readonly op: 'nodeStatus' }
  /** Nodes with their replicas, as the asked node knows them. */
  | { readonly op: 'membersList' }
  /** Reserves an id for a new node. */
  | { readonly op: 'membersAdd'; readonly nodeId?: number }
  /** Takes a node out of the cluster; answered when it is out. */
  | { readonly op: 'membersRemove'; readonly node: number }
  /** Replaces a node. Answered when the old one is removed. */
  | { readonly op: 'membersReplace'; readonly oldNode: number; readonly newNode: number }
  /** Calls off the removal of a node that is not out yet. */
  | { readonly op: 'membersKeep'; readonly node: number }
  /** Pins and unpins keys of a node. A pin is the SHA-256 of the SubjectPublicKeyInfo in lower-case hex. */
  | {
      readonly op: 'membersPin';
      readonly node: number;
      readonly add: readonly string[];
      readonly remove: readonly string[];
    }
  /** Hands a group's leadership to one of its voters; answered when it leads. */
  | { readonly op: 'transfer'; readonly group: number; readonly to: number }
  /**
   * Runs a sweep of the rebalancer, or a dry run. Answered with a {@link RebalanceReport} once the moves are decided.
   */
  | { readonly op: 'rebalance'; readonly dryRun: boolean }
  /** What the last sweeps of the rebalancer did, oldest first: a list of {@link RebalanceReport}. */
  | { readonly op: 'rebalanceLog' }
  /**
   * Splits vShards off into a new group, by default half of them; answered with a {@link SplitReport} when it is done.
   */
  | { readonly op: 'split'; readonly group: number; readonly vshards?: readonly number[]; readonly force?: true }
  /**
   * Gives a vShard its own group with a replica on a node; answered with a {@link MigrationReport} when it is there.
   */
  | { readonly op: 'migrate'; readonly vshard: number; readonly node: number; readonly force?: true }
  /** Sets the replication factor; answered when it is set, or with `wait` when all groups have followed. */
  | { readonly op: 'setReplicationFactor'; readonly factor: number; readonly wait: boolean }
  /** A list of {@link VshardReport}, with sizes for these groups. Nodes before 0.3.0 answer with MalformedFrame. */
  | { readonly op: 'vshards'; readonly groups: readonly number[] }
  /** Repairs groups that lost their majority; answered with a {@link RepairReport} when they serve. */
  | {
      readonly op: 'repair';
      readonly dryRun: boolean;
      readonly startLostGroupsEmpty: boolean;
      readonly groups?: readonly number[] | undefined;
      readonly lostNodes?: readonly number[] | undefined;
    }
  /** Size and revisions of the key-value store of each group that the asked node holds. */
  | { readonly op: 'stores' };

/** A request on the request lane. */
export type LaneRequest =
  | { readonly kind: 'map' }
  | { readonly kind: 'admin'; readonly request: AdminRequest }
  | { readonly kind: 'export'; readonly request: ExportRequest };

/** A node of the cluster with the replicas that it holds: the answer to `membersList` is a list of them. */
export interface MemberReport {
  readonly id: number;
  readonly name: string;
  readonly addresses: readonly string[];
  /** `joining`, `active`, `draining`, `decommissioned` or `learner`. */
  readonly state: string;
  /** 16 hexadecimal digits. */
  readonly incarnation: string;
  /** Whether it may vote. */
  readonly voter: boolean;
  /** Keys that it may show, as SHA-256 of the SubjectPublicKeyInfo: 64 hexadecimal digits each. Empty: not pinned. */
  readonly spkiPins: readonly string[];
  /** Groups in which it votes, ascending. */
  readonly voterOf: readonly number[];
  /** Groups that it follows as learner, ascending. */
  readonly learnerOf: readonly number[];
  /** Groups that it leads, as far as is known, ascending. */
  readonly leaderOf: readonly number[];
}

/** The answer to `membersAdd`. */
export interface AddedMemberReport {
  /** To be given to the node as its id. */
  readonly nodeId: number;
  readonly clusterId: string;
  /** Addresses of nodes that it can join through. */
  readonly seeds: readonly string[];
}

/** What a sweep of the rebalancer did, or why it did nothing. */
export interface RebalanceReport {
  /** When it ended, in ms since 1970. */
  readonly at: number;
  /** `moved`, `planned` (a dry run that found something to move), `nothing`, `skipped` or `failed`. */
  readonly outcome: string;
  /** Why nothing moved, or what holds moves back; may be empty. */
  readonly remark: string;
  /**
   * `settled`: no move could improve it. `moving`: it will improve by itself. `blocked`: it needs an operator, for the
   * reasons in `remark`. Missing if the sweep did not look, or an earlier release made it.
   */
  readonly placement?: string;
  readonly moves: readonly {
    readonly group: number;
    /** The node that gives its replica up; left out: the group gains one. */
    readonly from?: number | undefined;
    /** The node that gets the replica; 0: the group loses one. */
    readonly to: number;
    /** `repair`, `memory`, `spread`, `even` or `load`. */
    readonly reason: string;
  }[];
  /** The split that the sweep began, or would begin. `reason` is `size` or `load`. */
  readonly split?: { readonly group: number; readonly vshards: readonly number[]; readonly reason: string };
  /** The number of consecutive sweeps with this outcome. */
  readonly times: number;
}

/** The answer to `split`. */
export interface SplitReport {
  readonly group: number;
  /** The new group. */
  readonly child: number;
  /** The vShards of the new group, ascending. */
  readonly vshards: readonly number[];
}

/** The answer to `migrate`. */
export interface MigrationReport {
  readonly vshard: number;
  /** The group that owns this vShard and no other. */
  readonly group: number;
  readonly voters: readonly number[];
  /** What was not done, although the data has moved. */
  readonly remark?: string;
}

/** What a repair did, or would do. Both lists are empty if every group has a majority. */
export interface RepairReport {
  /** The nodes that it takes out of the cluster for good. */
  readonly lostNodes: readonly number[];
  readonly groups: readonly {
    readonly group: number;
    /** The number of its vShards. */
    readonly vshards: number;
    /** The node that continues the group. */
    readonly node: number;
    /**
     * Where the data comes from: the replica of a `voter`, that of a `learner`, the `parent` that the group was split
     * from, or `none`: the group starts empty.
     */
    readonly source: string;
    /** The end of that replica's log; later writes are lost. 0 without a replica. */
    readonly lastIndex: number;
    /** Entries at the end of the log that the replica does not know to be committed. They are kept. */
    readonly uncertainEntries: number;
  }[];
}

/** The store of one group: the answer to `stores` is a list of them, ascending by group. */
export interface StoreReport {
  readonly group: number;
  readonly revision: number;
  readonly compactRevision: number;
  /** Keys that exist. */
  readonly keys: number;
  /** Versions that can still be watched. */
  readonly historyVersions: number;
  /** Bytes in memory; an estimate. */
  readonly bytes: number;
  readonly watchers: number;
}

/** A vShard at one node. The answer to `vshards` lists those with requests or keys, ascending. */
export interface VshardReport {
  readonly vshard: number;
  /** Reads and writes of its keys that the node got since its start. Wraps at 2^32. */
  readonly requests: number;
  /** Keys that exist; 0 if its group was not asked for. */
  readonly keys: number;
  /** Memory of those keys and their values, in bytes, without history; an estimate. */
  readonly bytes: number;
}

/** The bytes of a request for the cluster's map. */
export function encodeMapRequest(): Uint8Array {
  return Uint8Array.of(RequestKind.map);
}

/** The bytes that ask a node for a sign of life. Nodes that do not know them answer with an error, which is one too. */
export function encodePing(): Uint8Array {
  return Uint8Array.of(RequestKind.ping);
}

/** Whether a request only asks for a sign of life: an empty reply. */
export function isPing(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === RequestKind.ping;
}

/** The bytes of an operator's request. */
export function encodeAdminRequest(request: AdminRequest): Uint8Array {
  return tagged(RequestKind.admin, utf8Encode(JSON.stringify(request)));
}

/**
 * The bytes of a request for a page of a group. Nodes of the first release do not know it: they reply with
 * MalformedFrame.
 */
export function encodeExportRequest(request: ExportRequest): Uint8Array {
  return tagged(RequestKind.export, encodeExportBody(request));
}

/**
 * Decodes a request, every field of it checked.
 * @throws {FlotillaError} MalformedFrame, LimitExceeded or InvalidArgument
 */
export function decodeLaneRequest(bytes: Uint8Array): LaneRequest {
  if (bytes[0] === RequestKind.map && bytes.length === 1) return { kind: 'map' };
  if (bytes[0] === RequestKind.export) return { kind: 'export', request: decodeExportBody(bytes.subarray(1)) };
  if (bytes[0] !== RequestKind.admin) throw malformed(`unknown kind of request ${bytes[0]}`);
  if (bytes.length > ADMIN_REQUEST_BYTES_MAX) {
    throw new FlotillaError('LimitExceeded', {
      message: `a request of ${bytes.length} bytes, where ${ADMIN_REQUEST_BYTES_MAX} are allowed`,
      details: { limit: 'admin request bytes', maximum: ADMIN_REQUEST_BYTES_MAX, actual: bytes.length },
    });
  }
  return { kind: 'admin', request: checkedAdminRequest(parse(bytes.subarray(1), 'request')) };
}

function checkedAdminRequest(value: unknown): AdminRequest {
  if (typeof value !== 'object' || value === null) throw malformed('the request must be an object');
  const fields = value as Readonly<Record<string, unknown>>;
  const { op } = fields;
  const forced = fields['force'] === true ? { force: true as const } : {};
  switch (op) {
    case 'nodeStatus':
    case 'membersList':
    case 'stores':
    case 'rebalanceLog':
      return { op };
    case 'rebalance':
      return { op, dryRun: fields['dryRun'] === true };
    case 'membersAdd':
      return fields['nodeId'] === undefined ? { op } : { op, nodeId: id(fields, 'nodeId') };
    case 'membersRemove':
    case 'membersKeep':
      return { op, node: id(fields, 'node') };
    case 'membersReplace':
      return { op, oldNode: id(fields, 'oldNode'), newNode: id(fields, 'newNode') };
    case 'membersPin':
      return { op, node: id(fields, 'node'), add: pins(fields, 'add'), remove: pins(fields, 'remove') };
    case 'split': {
      const group = id(fields, 'group');
      return fields['vshards'] === undefined
        ? { op, group, ...forced }
        : { op, group, vshards: ids(fields, 'vshards'), ...forced };
    }
    case 'vshards':
      return { op, groups: ids(fields, 'groups') };
    case 'migrate':
      return { op, vshard: id(fields, 'vshard'), node: id(fields, 'node'), ...forced };
    case 'setReplicationFactor':
      return { op, factor: id(fields, 'factor'), wait: fields['wait'] === true };
    case 'repair':
      return {
        op,
        dryRun: fields['dryRun'] === true,
        startLostGroupsEmpty: fields['startLostGroupsEmpty'] === true,
        groups: fields['groups'] === undefined ? undefined : ids(fields, 'groups'),
        lostNodes: fields['lostNodes'] === undefined ? undefined : ids(fields, 'lostNodes'),
      };
    case 'transfer':
      return { op, group: id(fields, 'group'), to: id(fields, 'to') };
    default:
      throw malformed(`unknown operation ${JSON.stringify(op)?.slice(0, 64)}`);
  }
}

function id(fields: Readonly<Record<string, unknown>>, name: string): number {
  const value = fields[name];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw new FlotillaError('InvalidArgument', {
    message: `${name} must be an integer ≥ 0`,
    details: { argument: name, reason: 'must be an integer ≥ 0' },
  });
}

function ids(fields: Readonly<Record<string, unknown>>, name: string): number[] {
  const values = fields[name];
  if (!Array.isArray(values)) throw invalidArgument(name, 'must be an array');
  return values.map((value: unknown) => id({ [name]: value }, name));
}

/** Far more pins than any legitimate request has. */
const PINS_MAX = 64;

function pins(fields: Readonly<Record<string, unknown>>, name: string): readonly string[] {
  const value = fields[name];
  const isPins = Array.isArray(value) && value.length <= PINS_MAX && value.every(isPin);
  if (isPins) return value;
  const reason = 'not a list of SHA-256 hashes in 64 lower-case hexadecimal digits';
  throw new FlotillaError('InvalidArgument', {
    message: `${name} is ${reason}`,
    details: { argument: name, reason },
  });
}

function isPin(value: unknown): boolean {
  return typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);
}

/** The reply that carries bytes. */
export function encodeReply(result: Uint8Array): Uint8Array {
  return tagged(REPLY_OK, result);
}

/** The reply that carries a value as JSON. */
export function encodeJsonReply(result: unknown): Uint8Array {
  return tagged(REPLY_OK, utf8Encode(JSON.stringify(result ?? null)));
}

/** The reply that carries an error. */
export function encodeErrorReply(error: unknown): Uint8Array {
  return tagged(REPLY_ERROR, encodeError(error));
}

/** The bytes of a reply. @throws {FlotillaError} the error that it carries, or MalformedFrame */
export function decodeReply(bytes: Uint8Array): Uint8Array {
  if (bytes[0] === REPLY_OK) return bytes.subarray(1);
  if (bytes[0] === REPLY_ERROR) throw decodeError(bytes.subarray(1));
  throw malformed('a reply that begins with neither 0 nor 1');
}

/**
 * The JSON value of a reply; its shape is the operation's.
 * @throws {FlotillaError} the error that it carries, or MalformedFrame
 */
export function decodeJsonReply(bytes: Uint8Array): unknown {
  return parse(decodeReply(bytes), 'reply');
}

function tagged(tag: number, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(1 + body.length);
  bytes[0] = tag;
  bytes.set(body, 1);
  return bytes;
}

function parse(bytes: Uint8Array, what: string): unknown {
  try {
    return JSON.parse(utf8Decode(bytes));
  } catch (cause) {
    throw malformed(`a ${what} that is not JSON`, cause);
  }
}

function malformed(reason: string, cause?: unknown): FlotillaError<'MalformedFrame'> {
  return new FlotillaError('MalformedFrame', { message: reason, details: { reason }, cause });
}
