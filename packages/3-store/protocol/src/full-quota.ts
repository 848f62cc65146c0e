import { absentAs, type Codec, struct, utf8, varint } from '@flotilla/bytes/internal';
import type { Command } from './operation.js';

/** The quota that was full when the leader admitted a command, and what the command may add nevertheless. */
export type FullQuota = NonNullable<Command['fullQuota']>;

export const FULL_QUOTA: Codec<FullQuota> = struct<FullQuota>({
  quota: utf8(),
  used: varint,
  limit: varint,
  node: absentAs(0, varint),
  lockBytes: varint,
  recordBytes: varint,
});
