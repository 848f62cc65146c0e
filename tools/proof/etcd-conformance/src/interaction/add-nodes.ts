import { RawNode, type RawNodeConfig, type ReadOnlyOption, type Snapshot, type TraceSink } from '@flotilla/raft-core';
import { EMPTY_CONFIGURATION, EMPTY_SNAPSHOT } from '@flotilla/raft-core/internal';
import {
  type Directive,
  DirectiveError,
  firstNumber,
  parseBoolean,
  parseNumber,
  valuesOf,
} from '../datadriven/directive.js';
import { HistoryStorage, InteractionNode } from './node.js';

export const ELECTION_TICKS = 3;
export const HEARTBEAT_TICKS = 1;
/**
 * Maximum number of messages in flight to a follower, unless a directive sets another one: MaxInt32, as in etcd/raft.
 */
const MAX_INFLIGHT_MESSAGES = 2 ** 31 - 1;

type NodeOptions = Partial<RawNodeConfig>;

/** The parsed arguments of `add-nodes`. */
export interface AddNodes {
  readonly count: number;
  readonly options: NodeOptions;
  /** The initial state of all nodes; `undefined` for nodes that do not know the members of their group. */
  readonly start: Snapshot | undefined;
}

/** Parses `add-nodes 3 voters=(1,2,3) learners=(4) index=10 content=text inflight=2 prevote=true …`. */
export function parseAddNodes(directive: Directive): AddNodes {
  const options: NodeOptions = {};
  for (const { key, values } of directive.arguments)
    for (const value of values) Object.assign(options, optionOf(key, value));
  const count = firstNumber(directive);
  const [voters, learners] = [
    valuesOf(directive, 'voters').map(parseNumber),
    valuesOf(directive, 'learners').map(parseNumber),
  ];
  const [index, content] = [
    parseNumber(valuesOf(directive, 'index').at(-1) ?? '0'),
    valuesOf(directive, 'content').at(-1) ?? '',
  ];
  if (voters.length + learners.length === 0 && index === 0 && content === '')
    return { count, options, start: undefined };
  if (index <= 1) throw new DirectiveError('index must be specified as > 1 due to bootstrap');
  const confState = { ...EMPTY_CONFIGURATION, voters, learners };
  return { count, options, start: { index, term: 1, confState, data: new TextEncoder().encode(content) } };
}

/** Unknown options are ignored, as in etcd/raft's harness. */
function optionOf(key: string, value: string): NodeOptions {
  switch (key) {
    case 'inflight':
      return { maxInflightMessages: parseNumber(value) };
    case 'async-storage-writes':
      return { asyncStorageWrites: parseBoolean(value) };
    case 'prevote':
      return { preVote: parseBoolean(value) };
    case 'checkquorum':
      return { checkQuorum: parseBoolean(value) };
    case 'max-committed-size-per-ready':
      return maxCommittedSize(parseNumber(value));
    case 'disable-conf-change-validation':
      return { disableConfChangeValidation: parseBoolean(value) };
    case 'read-only':
      return { readOnly: readOnlyOption(value) };
    case 'step-down-on-removal':
      return { stepDownOnRemoval: parseBoolean(value) };
    default:
      return {};
  }
}

/** 0 is the default: the maximum message size, which is unlimited. */
function maxCommittedSize(bytes: number): NodeOptions {
  return bytes === 0 ? {} : { maxCommittedSizePerReadyBytes: bytes };
}

function readOnlyOption(value: string): ReadOnlyOption {
  if (value !== 'safe' && value !== 'lease-based') throw new DirectiveError(`invalid read-only option "${value}"`);
  return value;
}

/** Starts a node. */
export function createNode(id: number, { options, start }: Omit<AddNodes, 'count'>, trace: TraceSink): InteractionNode {
  const storage = new HistoryStorage();
  if (start !== undefined) storage.applySnapshot(start);
  storage.history.push(start ?? EMPTY_SNAPSHOT);
  const rawNode = new RawNode({
    id,
    electionTicks: ELECTION_TICKS,
    heartbeatTicks: HEARTBEAT_TICKS,
    storage,
    applied: start?.index ?? 0,
    maxSizePerMessageBytes: Infinity,
    maxInflightMessages: MAX_INFLIGHT_MESSAGES,
    electionJitter: () => 0,
    ...options,
    trace,
  });
  return new InteractionNode(id, rawNode, storage, options.asyncStorageWrites ?? false);
}
