import {
  check,
  checkOptionNames,
  checkOptions,
  DURATION,
  FLAG,
  FUNCTION,
  oneOf,
  POSITIVE,
  type Rule,
  type Rules,
  SIGNAL,
  TEXT,
} from '@flotilla/errors/internal';
import {
  type Call,
  chosenKey,
  encodeCallOnceRequest,
  headKeyOf,
  type InstanceKey,
  keyInArguments,
  MACHINE_NAME,
  textOfBytes,
} from '@flotilla/protocol/internal';
import { callOf, settle } from '@flotilla/machine-format/internal';
import type { CallGate } from '../core/call-gate.js';
import type { BasicCalls } from '../core/basic-client.js';
import { IDEMPOTENCY_KEY } from '../data/option-rules.js';
import { liveOf } from '../live/follow-store.js';
import type { FollowOptions, Live } from '../live/live-api.js';
import { sendOnce } from '../request/send-once.js';
import type { OwnIndex } from './built-index.js';
import type { CallOrder, Send } from './call-order.js';
import { type CallerParts, callerPartsOf } from './caller-parts.js';
import { followQuery, type QueryCaller } from './followed-query.js';
import { Followers } from './followers.js';
import { queryCall } from './instance-details.js';
import type { ListingOptions, ListingParts } from './instance-pages.js';
import type { StateReader } from './instance-reader.js';
import type {
  CommandOptions,
  Instance,
  InstanceOptions,
  InstanceReport,
  Instances,
  MachineTypes,
} from './instances-api.js';
import { showInstance } from './listing.js';
import { FOLLOW_RULES, listOf, searchOf } from './listings.js';
import { migrateAll } from './migrate-all.js';
import { removalBy } from './removal.js';
import { patientReader } from './patient-reader.js';
import { orderOf, WORK_STATES, workOfMachine, retryOrDropBy } from './work.js';

/** What differs between a member, which has the machine's code, and a client, which has not. */
export interface MachineCaller extends QueryCaller {
  readonly order: CallOrder;
  /** See `KeyedCall`. */
  readonly release?: number;
  /** Resolves to the outcome of a command or a query. */
  call(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array>;
  isCommand(headKey: string, name: string, options: InstanceOptions): boolean | Promise<boolean>;
  readerOf(headKey: string): StateReader;
  /** Undefined if its code has no such index. */
  ownIndex?(name: string): OwnIndex | undefined;
}

/** Gives the client for a call, at once if it is connected. */
export type ClientSource = (options: InstanceOptions) => BasicCalls | Promise<BasicCalls>;

interface InstancesParts {
  readonly machine: string;
  /** The names of its commands and queries, if they are known. */
  readonly names?: readonly string[];
  readonly client: ClientSource;
  readonly gate?: CallGate | undefined;
  readonly callerOf: (parts: CallerParts) => MachineCaller;
}

interface Connected extends ListingParts {
  readonly parts: CallerParts;
  readonly caller: MachineCaller;
  readonly followers: Followers;
}

type AnyFollowOptions = FollowOptions & { readonly query?: unknown; readonly args?: unknown };
type Method = (...args: unknown[]) => Promise<unknown>;

const REMOVE: Call = { name: 'remove', args: new Uint8Array(0) };
const NO_OPTIONS: CommandOptions = {};
const REMOVE_RULES: Rules = { signal: SIGNAL, timeoutMs: DURATION };
const CALL_RULES: Rules = { ...REMOVE_RULES, consistency: oneOf('linearizable', 'stale', 'local') };
const COMMAND_RULES: Rules = { ...CALL_RULES, idempotencyKey: IDEMPOTENCY_KEY };
const PREFIX: Rule = /* @__PURE__ */ (() => ({ ...textOfBytes(0, 1_024), isChoice: true }))();
const LIST_RULES: Rules = { ...CALL_RULES, prefix: PREFIX };
/** The rule of an option that is checked where it is used. */
const ANY: Rule = { must: '', holds: () => true };
const PAGE_RULES: Rules = {
  limit: POSITIVE,
  cursor: TEXT,
  sortOrder: oneOf('ascend', 'descend'),
  state: FLAG,
  query: ANY,
  args: ANY,
};
const SEARCH_RULES: Rules = {
  equals: ANY,
  prefix: { must: 'be text', holds: () => true, isChoice: true },
  from: ANY,
  to: ANY,
};

/** The instances of a machine, through a client of its cluster. */
export function instancesFrom<M extends MachineTypes>(given: InstancesParts): Instances<M> {
  type State = ReturnType<M['initial']>;
  const { machine, names, gate } = given;
  const inOrder = connectingInOrder(given);
  const connect: Connect = gate === undefined ? inOrder : (options, use) => gate.run(() => inOrder(options, use));

  const connected = (options: InstanceOptions): Promise<Connected> => connect(options, async (each) => each);

  async function send(headKey: string, name: string, args: unknown[], options: CommandOptions): Promise<unknown> {
    const call = callOf(name, args);
    const { idempotencyKey } = options;
    if (idempotencyKey !== undefined)
      return settle(await connect(options, (each) => sendKeyed(each, idempotencyKey, headKey, call, options)));
    return settle(await connect(options, ({ caller }) => caller.call(headKey, call, options)));
  }

  function retryOrDrop(name: 'retry' | 'drop'): Instances<M>['retryWork'] {
    return async (key, id, given = {}) => {
      const headKey = headKeyOf(chosenKey(key), machine);
      checkRules(given, name === 'retry' ? { ...REMOVE_RULES, force: FLAG } : REMOVE_RULES);
      const { force, ...options } = given;
      const outcome = await connect(options, ({ parts, caller }) =>
        caller.order.add(headKey, orderOf(name, id, force), options, retryOrDropBy(parts)),
      );
      return settle(outcome) === true;
    };
  }

  return {
    of(...given) {
      const [key, options = NO_OPTIONS] = [keyInArguments(given), given[1]];
      const headKey = headKeyOf(key, machine);
      if (options !== NO_OPTIONS) checkRules(options, COMMAND_RULES);
      return methodsOf(
        names,
        (name) =>
          (...args) =>
            send(headKey, name, args, options),
      ) as Instance<M>;
    },
    follow(...given: [key?: InstanceKey, options?: AnyFollowOptions]): Live<never> {
      const [key, options = {}] = [keyInArguments(given), given[1]];
      const headKey = headKeyOf(key, machine);
      checkOptionNames(options, [...Object.keys(FOLLOW_RULES), 'query', 'args']);
      checkOptions(options, FOLLOW_RULES);
      const call = queryCall(options);
      let owner: CallerParts | undefined;
      async function* values(own: FollowOptions): AsyncGenerator {
        const { signal } = own;
        // A member that starts during an outage has no client yet.
        const untilReady = { timeoutMs: Infinity, ...(signal && { signal }) };
        const { parts, caller, followers } = await connected(untilReady);
        owner = parts;
        if (call === undefined) return yield* followers.statesOf(headKey, own);
        for await (const outcome of followQuery(parts, caller, headKey, call, own)) yield settle(outcome);
      }
      return liveOf(values, options, () => owner) as Live<never>;
    },
    async remove(...given) {
      const [key, options = {}] = [keyInArguments(given), given[1]];
      const headKey = headKeyOf(key, machine);
      checkRules(options, REMOVE_RULES);
      // It keeps its place among the commands.
      const outcome = await connect(options, ({ parts, caller }) =>
        caller.order.add(headKey, REMOVE, options, removalBy(parts)),
      );
      return settle(outcome) === true;
    },
    list(options = {} as never) {
      checkRules(options, { ...LIST_RULES, ...PAGE_RULES });
      return listOf(connected, machine, options as ListingOptions) as never;
    },
    find(index, options = {} as never) {
      check('index', index, MACHINE_NAME);
      checkRules(options, { ...CALL_RULES, ...PAGE_RULES, ...SEARCH_RULES });
      return searchOf(connected, machine, index, options as ListingOptions) as never;
    },
    async migrateAll(options = {}) {
      checkRules(options, { ...REMOVE_RULES, onProgress: FUNCTION });
      return migrateAll((await connected(options)).parts, machine, options);
    },
    listWork(options = {}) {
      checkRules(options, { ...LIST_RULES, state: oneOf(...WORK_STATES), name: TEXT });
      return {
        async *[Symbol.asyncIterator]() {
          const { parts } = await connected(options);
          yield* workOfMachine(parts.client, machine, options);
        },
      };
    },
    retryWork: retryOrDrop('retry'),
    dropWork: retryOrDrop('drop'),
    async show(...given) {
      const [key, options = {}] = [keyInArguments(given), given[1]];
      const headKey = headKeyOf(key, machine);
      checkRules(options, CALL_RULES);
      const report = await connect(options, ({ parts, caller }) =>
        showInstance(parts.client, patientReader(parts, caller.readerOf(headKey)), options),
      );
      return report as InstanceReport<State> | undefined;
    },
  };
}

/** The call keeps its place among the commands, and travels alone. */
function sendKeyed(
  { parts, caller }: Connected,
  idempotencyKey: string,
  headKey: string,
  call: Call,
  options: InstanceOptions,
): Promise<Uint8Array> {
  const send: Send = async (_, [queued = call], left) => [
    (await caller.isCommand(headKey, call.name, left))
      ? await sendOnce(
          parts.reads,
          call.name,
          encodeCallOnceRequest({ idempotencyKey, headKey, call: queued, release: caller.release }),
          left,
        )
      : await caller.query(headKey, call, { ...options, ...left }),
  ];
  return caller.order.add(headKey, call, options, send, caller);
}

/** Without `names`, every property is a method, except `then`, which no machine may have. */
function methodsOf(names: readonly string[] | undefined, methodOf: (name: string) => Method): object {
  if (names !== undefined) return Object.fromEntries(names.map((name) => [name, methodOf(name)]));
  const get = (plain: object, name: string | symbol): unknown => {
    if (typeof name === 'symbol' || name === 'then') return Reflect.get(plain, name);
    return name in plain || name === 'toJSON' ? withoutUnhandledRejection(methodOf(name)) : methodOf(name);
  };
  // Conversion to text would otherwise call the machine's `toString`. Svelte and MobX would copy a plain object, as
  // empty.
  return new Proxy(Object.create({ [Symbol.toPrimitive]: () => '[object Object]' }) as object, { get });
}

/** Libraries call methods such as `toJSON` on any object, and ignore the promise. */
function withoutUnhandledRejection(method: Method): Method {
  return (...args) => {
    const result = method(...args);
    result.catch(() => undefined);
    return result;
  };
}

function checkRules(options: InstanceOptions, rules: Rules): void {
  checkOptionNames(options, Object.keys(rules));
  checkOptions(options, rules);
}

type Connect = <T>(options: InstanceOptions, use: (connected: Connected) => Promise<T>) => Promise<T>;

/** Calls that are made while the client connects keep their order. */
function connectingInOrder({ client: clientFor, callerOf }: InstancesParts): Connect {
  let known: Connected | undefined;
  let waiting = 0;
  let earlier: Promise<unknown> | undefined;
  const partsFor = (client: BasicCalls): Connected => {
    if (known?.parts.client === client) return known;
    const parts = callerPartsOf(client);
    const caller = callerOf(parts);
    const followers = new Followers(client, parts.runtime, (headKey) => patientReader(parts, caller.readerOf(headKey)));
    return (known = { parts, caller, followers, locations: new Map() });
  };
  return (options, use) => {
    const client = clientFor(options);
    if (waiting === 0 && !('then' in client)) return use(partsFor(client));
    waiting++;
    const started = Promise.all([client, earlier]).then(([connected]) => ({ result: use(partsFor(connected)) }));
    earlier = Promise.allSettled([earlier, started]).then(() => waiting--);
    return started.then(({ result }) => result);
  };
}
