import type { Field, Shape } from './admin-fields.js';

/** A row of the table of admin operations. */
export interface Operation<Args, Result, Options = object> {
  /** Names the operation in the client's errors. */
  readonly action: string;
  /** The lowest role of a certificate that may call it (default: `admin`). No token may. */
  readonly role?: 'read-only';
  /** Only an operation that is `read` or `idempotent` is sent again after an attempt with an unknown outcome. */
  readonly effect: 'read' | 'idempotent' | 'once';
  readonly args?: Fields<Args>;
  /** The fields that a caller passes together with `timeoutMs` and `signal`. */
  readonly options?: Fields<Options>;
  /** Missing if there is no result. */
  readonly result?: Shape<Result>;
  /** It may move data, so its default timeout is long. */
  readonly isSlow?: true;
  /** The node that it removes from the cluster. If that node was asked, the reply may be lost. */
  readonly removes?: (args: Args) => number;
  /** It can lose data, so the client refuses every unknown option. */
  readonly isDestructive?: true;
  /** With the option `dryRun` it is a read, and has this name in errors. */
  readonly dryRunAction?: string;
}

type Fields<T> = { readonly [Name in keyof T]-?: Field<T[Name]> };
