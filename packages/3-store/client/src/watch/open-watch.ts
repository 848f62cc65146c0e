import { checkRange } from '@flotilla/protocol/internal';
import type { ClientCore } from '../core/client-core.js';
import { type KeySelector, rangeOf } from '../data/key-selector.js';
import { checkCall, WATCH_RULES } from '../data/option-rules.js';
import { cursorBeforeCreation } from '../data/range-reader.js';
import { DeferredWatch } from '../keyspace/deferred-watch.js';
import { withCallerContext } from '../request/caller-context.js';
import type { ConnectedWatch, WatchOptions } from './watch-api.js';

/** Opens a watch: at once, or when the id of the scope's keyspace is known. @throws {FlotillaError} InvalidArgument */
export function watch(core: ClientCore, selector: KeySelector, asked: WatchOptions): ConnectedWatch {
  const { services, scope } = core;
  checkCall(asked, WATCH_RULES);
  const given = withCallerContext(asked);
  core.checkKeyspaceOption(given);
  const range = rangeOf(selector);
  checkRange(range);
  const keyspace = scope.keyspace ?? given.keyspace ?? 0;
  if (typeof keyspace === 'number') return services.watch(range, { ...given, keyspace });
  services.checkRoomForWatch();
  const { signal, cursor, ...rest } = given;
  const isFromCreation = cursor === cursorBeforeCreation(range);
  const { startRevision = 0 } = isFromCreation ? { startRevision: 1 } : given;
  const options = cursor === undefined || isFromCreation ? rest : { ...rest, cursor };
  return new DeferredWatch(keyspace, signal, (opening, use) =>
    core.run({
      name: 'the watch',
      options: { ...options, signal: opening },
      waits: true,
      send: (scoped, createdAt) => {
        // History from before the creation has none of its events, and may be compacted.
        const start = startRevision === 0 ? 0 : Math.max(startRevision, createdAt + 1);
        return use(services.watch(range, { ...scoped, startRevision: start, signal }));
      },
    }),
  );
}
