import {
  createMessage,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  type Ready,
  type StepResult,
  type TraceEvent,
} from '@flotilla/raft-core';
import { DirectiveError } from '../datadriven/directive.js';
import { describeEntries, describeMessage, describeReady } from '../text/message.js';
import { logLineOf } from '../text/log-line.js';
import { createNode, type AddNodes } from './add-nodes.js';
import type { InteractionNode } from './node.js';
import { Output } from './output.js';

/** A node whose messages are delivered or dropped. */
export interface Recipient {
  readonly id: number;
  readonly isDropped: boolean;
}

const STEP_ERRORS: Readonly<Partial<Record<StepResult, string>>> = {
  'proposal-dropped': 'raft proposal dropped',
  'peer-not-found': 'raft: cannot step as peer not found',
  'local-message': 'raft: cannot step raft local message',
};

/** A group of nodes, the messages between them, and the printed output. */
export class InteractionEnvironment {
  readonly output: Output = new Output();
  readonly #nodes: InteractionNode[] = [];
  /** The messages in flight, in the order in which they were sent. */
  #messages: Message[] = [];

  /** All nodes, ordered by their ids, which start at 1. */
  get nodes(): readonly InteractionNode[] {
    return this.#nodes;
  }

  /** Throws DirectiveError if there is no such node. */
  node(id: number): InteractionNode {
    const node = this.#nodes[id - 1];
    if (node === undefined) throw new DirectiveError(`there is no node ${id}`);
    return node;
  }

  addNodes(asked: AddNodes): void {
    for (let count = 0; count < asked.count; count++) {
      this.#nodes.push(createNode(this.#nodes.length + 1, asked, (event) => this.#log(event)));
    }
  }

  /** Sends a message that did not come from a node. */
  send(message: Message): void {
    this.#messages.push(message);
  }

  /** Handles one Ready of the node: saves and applies directly, or passes both to the threads of the node. */
  processReady({ id, rawNode, usesAsyncStorageWrites, appendWork, applyWork }: InteractionNode): void {
    const ready = rawNode.ready();
    const local = storageMessagesOf(id, ready);
    this.output.write(describeReady(ready, [...ready.messages, ...local]));
    if (!usesAsyncStorageWrites) {
      const node = this.node(id);
      node.save(ready.hardState, ready.entries, ready.snapshot);
      node.apply(ready.committedEntries);
    }
    this.#messages.push(...ready.messages);
    for (const message of local) (message.type === MessageType.StorageAppend ? appendWork : applyWork).push(message);
    if (!usesAsyncStorageWrites) rawNode.advance();
  }

  /** Runs the oldest task of the node's append thread and sends its responses. */
  processAppendThread(node: InteractionNode): void {
    this.#processTask('append', node.appendWork.shift(), ({ term, vote, commit, entries, snapshot }) => {
      const isEmpty = term === 0 && vote === 0 && commit === 0;
      node.save(isEmpty ? undefined : { term, vote, commit }, entries, snapshot);
    });
  }

  /** Runs the oldest task of the node's apply thread and sends its responses. */
  processApplyThread(node: InteractionNode): void {
    this.#processTask('apply', node.applyWork.shift(), ({ entries }) => node.apply(entries));
  }

  /** Delivers or drops the messages to each recipient. Returns their number. */
  deliver(recipients: readonly Recipient[], type?: number): number {
    let count = 0;
    for (const { id, isDropped } of recipients) {
      const matches = (message: Message): boolean =>
        message.to === id && (type === undefined || message.type === type) && !(isDropped && isLocal(message));
      const messages = this.#messages.filter(matches);
      this.#messages = this.#messages.filter((message) => !matches(message));
      count += messages.length;
      for (const message of messages) {
        this.output.writeLine(`${isDropped ? 'dropped: ' : ''}${describeMessage(message)}`);
        if (!isDropped) this.#step(message);
      }
    }
    return count;
  }

  /** Processes Readys, messages and tasks of these nodes in rounds until there are none left. */
  stabilize(nodes: readonly InteractionNode[]): void {
    let isDone = false;
    while (!isDone) {
      isDone = true;
      const act = (node: InteractionNode, title: string, run: () => void): void => {
        isDone = false;
        this.output.writeLine(`> ${node.id} ${title}`);
        this.output.indented(run);
      };
      for (const node of nodes) {
        if (node.rawNode.hasReady()) act(node, 'handling Ready', () => this.processReady(node));
      }
      for (const node of nodes) {
        if (!this.#messages.some(({ to }) => to === node.id)) continue;
        act(node, 'receiving messages', () => this.deliver([{ id: node.id, isDropped: false }]));
      }
      for (const node of nodes) {
        if (node.appendWork.length === 0) continue;
        act(node, 'processing append thread', () => {
          while (node.appendWork.length > 0) this.processAppendThread(node);
        });
      }
      for (const node of nodes) {
        if (node.applyWork.length === 0) continue;
        act(node, 'processing apply thread', () => {
          while (node.applyWork.length > 0) this.processApplyThread(node);
        });
      }
    }
  }

  /** Prints the stable log of the node. */
  describeLog({ storage }: InteractionNode): void {
    const first = storage.firstIndex();
    const last = storage.lastIndex();
    if (last < first) {
      this.output.write(`log is empty: first index=${first}, last index=${last}`);
      return;
    }
    const entries = storage.entries(first, last + 1, Infinity);
    this.output.write(typeof entries === 'string' ? entries : describeEntries(entries));
  }

  #processTask(thread: 'append' | 'apply', task: Message | undefined, run: (task: Message) => void): void {
    if (task === undefined) return this.output.write(`no ${thread} work to perform`);
    const { responses } = task;
    this.output.writeLine('Processing:');
    this.output.writeLine(describeMessage({ ...task, responses: [] }));
    run(task);
    this.output.writeLine('Responses:');
    for (const response of responses) this.output.writeLine(describeMessage(response));
    this.#messages.push(...responses);
  }

  #step(message: Message): void {
    const result = this.node(message.to).rawNode.step(message);
    if (result !== 'ok') this.output.writeLine(STEP_ERRORS[result] ?? `refused: ${result}`);
  }

  #log(event: TraceEvent): void {
    const line = logLineOf(event);
    if (line !== undefined) this.output.log(line.level, line.text);
  }
}

/** Whether a node sends the message to itself or to its storage. Such messages are never lost. */
function isLocal({ from, to }: Message): boolean {
  return from === to || [from, to].some((id) => id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD);
}

/** The append and apply of a Ready as the local messages that etcd/raft uses for them, in this order. */
function storageMessagesOf(from: number, { append, apply }: Ready): readonly Message[] {
  const messages: Message[] = [];
  if (append !== undefined) {
    const { entries, hardState, snapshot, responses } = append;
    const fields = { ...hardState, entries, snapshot, responses };
    messages.push(createMessage({ type: MessageType.StorageAppend, to: LOCAL_APPEND_THREAD, from, ...fields }));
  }
  if (apply !== undefined) {
    const { entries, responses } = apply;
    messages.push(createMessage({ type: MessageType.StorageApply, to: LOCAL_APPLY_THREAD, from, entries, responses }));
  }
  return messages;
}
