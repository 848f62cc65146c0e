import type { FlotillaError } from '@flotilla/errors';
import type { IndexValue } from './index-values.js';

/** `lock` covers locks and elections, by their names. `write` does not include `read`. */
export type Verb = 'read' | 'write' | 'lock';

/** What a token allows on some keys, or names of locks. It has either `prefix` or `key`. */
export interface Grant {
  /** A name or a number (default 0). */
  readonly keyspace?: string | number;
  /** The keys that begin with it. Empty: all keys of the keyspace, which the grant must then name. */
  readonly prefix?: string;
  /** Exactly this key. */
  readonly key?: string;
  readonly allow: readonly Verb[];
}

/** What a token allows on some instances of a typed machine. It has one of `key`, `prefix`, `all` and `index`. */
export interface MachineGrant {
  /** Its name in `replicate({ machines })`, or `default` for that of `replicate({ machine })`. */
  readonly machine: string;
  /** The instances whose keys begin with it. It must end in a separator, such as `/`. */
  readonly prefix?: string;
  /** All instances, also the one without a key. The signed token has the empty prefix in its place. */
  readonly all?: true;
  /** Exactly this instance. */
  readonly key?: string;
  /** Allows `find` in this index, with the grant's `queries` and `state` for the instances that it finds. */
  readonly index?: string;
  /** With `index`: only the entries whose value is this, or begins with these parts (default: all). */
  readonly equals?: IndexValue;
  /** With `index`: a search may bring the whole state (default false). */
  readonly state?: boolean;
  /** The names of the commands that may be called (default: none). */
  readonly commands?: readonly string[];
  /** The names of the queries that may be called (default: none). */
  readonly queries?: readonly string[];
  /** Allows `follow`, which shows the whole state (default false). */
  readonly follow?: boolean;
}

/** What one subject may use of each server. Beyond a limit it gets `Overloaded`, and nobody else is affected. */
export interface SubjectLimits {
  readonly connections: number;
  /** A watch over several groups counts once for each. */
  readonly watches: number;
  readonly requestsInFlight: number;
  /** In both rates, a request with a range of keys counts as ten. */
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  /** Bytes of one write. A larger one gets `LimitExceeded`. */
  readonly writeBytes: number;
  /** Each key or lease that is written also counts with the memory that it takes, about 300 bytes. */
  readonly writeBytesPerHour: number;
}

export const DEFAULT_SUBJECT_LIMITS: SubjectLimits = {
  connections: 32,
  watches: 1_024,
  requestsInFlight: 512,
  readsPerSecond: 5_000,
  writesPerSecond: 500,
  writeBytes: 262_144,
  writeBytesPerHour: 33_554_432,
};

/** The claims of a token whose signature, audience and time were checked. Survives JSON. */
export interface VerifiedToken {
  readonly subject: string;
  /** Stands for the subject in leases and sessions: the first 16 bytes of its SHA-256, in hexadecimal. */
  readonly owner: string;
  readonly keyId: string;
  /** In ms since 1970. */
  readonly issuedAtMs: number;
  readonly expiresAtMs: number;
  readonly grants: readonly (Grant | MachineGrant)[];
  readonly limits: SubjectLimits;
}

/** Verifies tokens by the keys and revocations of a cluster. */
export interface TokenVerifier {
  /** Rejects with Unauthorized, whose message never contains the token, or with NotReady. */
  verify(token: string): Promise<VerifiedToken>;
  /**
   * Why a token that was valid no longer is: its key was removed, or its subject revoked. Must be cheap. Without this
   * method, the token is verified again.
   */
  revocation?(token: VerifiedToken): FlotillaError | undefined;
}

/** What a client may do. */
export type Rights = { readonly role: 'admin' | 'client' | 'read-only' | 'anonymous' } | TokenRights;

export interface TokenRights {
  readonly role: 'token';
  readonly owner: string;
  readonly grants: readonly (Grant | MachineGrant)[];
  /** The name of a named keyspace; undefined if it is unknown. */
  readonly nameOf: (keyspace: number) => string | undefined;
}
