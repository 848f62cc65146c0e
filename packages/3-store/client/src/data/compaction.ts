import { badArgument, check, checkOptions, POSITIVE, record, toFlotillaError } from '@flotilla/errors/internal';
import { cursorScope, decodeCursor, groupOfKeyspace, isMovableKeyspace } from '@flotilla/protocol/internal';
import { withOutcome } from '../client-errors.js';
import type { ClientCore } from '../core/client-core.js';
import type { Caller } from './call.js';
import { groupWide } from './destination.js';
import { rangeOf } from './key-selector.js';
import { checkCall, COMPACT_RULES, COMPACT_TARGET_RULES } from './option-rules.js';
import type { CallOptions, CompactTarget, KeyCallOptions } from './requests.js';
import type { WriteResult } from './results.js';

/** Compacts each group that the target names. */
export async function compact(
  core: ClientCore,
  target: CompactTarget,
  options: CallOptions = {},
): Promise<readonly WriteResult[]> {
  checkCall(options, COMPACT_RULES);
  const { keyspace, cursor } = record('target', target);
  checkOptions(target, COMPACT_TARGET_RULES);
  if (core.scope.keyspace === undefined) return compactGroups(core.caller, target, options);
  if (keyspace !== undefined) throw badArgument('target', 'have no keyspace on client.keyspace(name)', keyspace);
  if (cursor === undefined) return compactGroups(core.caller, target, options);
  const send = ({ keyspace: id = 0, ...call }: KeyCallOptions): Promise<WriteResult[]> =>
    compactGroups(core.caller, { ...target, keyspace: id }, call);
  return core.run({ name: 'compact', options, send, ifMissing: () => [] });
}

function compactGroups(caller: Caller, target: CompactTarget, options: CallOptions): Promise<WriteResult[]> {
  const named = 'keyspace' in target ? (target.keyspace ?? 0) : 0;
  // The command follows a keyspace that has moved.
  const keyspace = isMovableKeyspace(named) ? named : 0;
  const parts = compactions(target).map(({ group, revision }) => {
    const command = { keyspace, operation: { kind: 'compact', revision } } as const;
    return caller.send(
      { mode: 'write', name: 'compact', command, to: groupWide(group), options },
      (_, at, inGroup) => ({
        group: inGroup,
        revision: at,
      }),
    );
  });
  return all(parts);
}

function compactions(target: CompactTarget): readonly { readonly group: number; readonly revision: number }[] {
  if ('cursor' in target) {
    const { key, end } = rangeOf(target.selector);
    return decodeCursor(target.cursor, cursorScope(target.keyspace ?? 0, key, end)).positions;
  }
  check('revision', target.revision, POSITIVE);
  if ('group' in target) return [target];
  const group = groupOfKeyspace(target.keyspace);
  if (group === undefined) {
    throw badArgument('keyspace', 'not be 0: the keys of keyspace 0 are in many groups; give a cursor', 0);
  }
  return [{ group, revision: target.revision }];
}

/** Waits for all parts of a call. If only some succeeded, the outcome is `unknown`. */
async function all<T>(parts: readonly Promise<T>[]): Promise<T[]> {
  const settled = await Promise.allSettled(parts);
  const done: T[] = [];
  let failed: PromiseRejectedResult | undefined;
  for (const part of settled) {
    if (part.status === 'fulfilled') done.push(part.value);
    else if (failed === undefined || toFlotillaError(part.reason).outcome === 'unknown') failed = part;
  }
  if (failed === undefined) return done;
  const error = toFlotillaError(failed.reason);
  throw done.length === 0 ? error : withOutcome(error, 'unknown');
}
