import type { ClusterView, LinkRequest, NodeLink } from '@flotilla/client/internal';
import { aborted, FlotillaError, type Outcome } from '@flotilla/errors/internal';
import type { Requester } from '@flotilla/kv/internal/endpoint';
import {
  type ClientFrameWriter,
  decodeCommand,
  encodeCommand,
  type ProposeMessage,
  type ReadMessage,
  refusalOf,
} from '@flotilla/protocol/internal';
import type { Timer } from '@flotilla/runtime';
import { decodeSessionEnvelope } from '@flotilla/wire/internal';
import { type Hop, hopFailed, learnFrom, linkFor } from './hop.js';

/** The memory of a request, beside its bytes. */
const REQUEST_BYTES = 512;
/** A request waits this long for a dial, in ms. */
const DIAL_MS = 1_000;

/** A write or read of a client, on its way to another server. */
export class RelayedRequest implements LinkRequest {
  linkId = 0;
  readonly #hop: Hop;
  readonly isLongPoll: boolean;
  readonly #message: ProposeMessage | ReadMessage;
  readonly #requester: Requester;
  readonly #onEnded: () => void;
  #route: { readonly view: ClusterView; readonly link: NodeLink; readonly node: number } | undefined;
  #dialTimer: Timer | undefined;
  #isEnded = false;

  constructor(
    hop: Hop,
    message: ProposeMessage | (ReadMessage & { readonly isLongPoll?: boolean }),
    requester: Requester,
    onEnded: () => void,
  ) {
    this.#hop = hop;
    // Copy the bytes: they are a view of a whole frame, which would stay in memory without being counted.
    this.#message =
      message.kind === 'propose'
        ? { ...message, envelope: new Uint8Array(message.envelope) }
        : { ...message, command: readOf(requester.owner, message.command) };
    this.isLongPoll = message.kind === 'read' && message.isLongPoll === true;
    this.#requester = requester;
    this.#onEnded = onEnded;
  }

  get bytes(): number {
    const message = this.#message;
    return REQUEST_BYTES + (message.kind === 'propose' ? message.envelope : message.command).length;
  }

  send(): void {
    this.#hop.withView(
      (view) => this.#isEnded || this.#sendBy(view),
      (error) => this.#fail(error),
    );
  }

  #sendBy(view: ClusterView): void {
    const message = this.#message;
    const { group } = message;
    const link = linkFor(view, group, message.kind === 'read' && message.consistency !== 'linearizable');
    if (link === undefined) return this.#fail(hopFailed(view, group, 0, 'definite'));
    this.#route = { view, link, node: link.nodeId || (view.leaderOf(group)?.node ?? 0) };
    if (!link.isOpen) this.#dialTimer = this.#hop.runtime.setTimer(DIAL_MS, () => link.isOpen || this.unanswered());
    link.send(this);
  }

  write(writer: ClientFrameWriter, id: number): void {
    const message = this.#message;
    if (message.kind === 'propose') writer.propose(id, message.group, message.envelope);
    else writer.read(id, message.group, message.consistency, message.command);
  }

  answered(body: Uint8Array): void {
    const refusal = refusalOf(body);
    if (refusal !== undefined && this.#route !== undefined)
      learnFrom(this.#route.view, this.#message.group, this.#route.node, refusal);
    if (this.#end()) this.#requester.answer(this.#message.id, body);
  }

  lost(cause?: FlotillaError): void {
    if (this.#route !== undefined)
      this.#fail(hopFailed(this.#route.view, this.#message.group, this.#route.node, this.#outcome, cause));
  }

  unanswered(): void {
    this.lost();
  }

  /** The former leader may be dead. A request that its client can repeat need not wait until that is certain. */
  leaderChanged(group: number, leader: number): void {
    const message = this.#message;
    if (message.group !== group || this.#route === undefined || this.#route.node === leader) return;
    if (message.kind === 'propose' && !isInSession(message.envelope)) return;
    const text = `node ${leader} has become the leader of group ${group}`;
    this.#fail(new FlotillaError('NotLeader', { message: text, details: { group, leader }, outcome: this.#outcome }));
  }

  cancel(): void {
    this.#fail(aborted('the request was cancelled', { outcome: this.#outcome }));
  }

  /** The client is gone. Its writes go on, as they do on a leader: the last one ends its sessions. */
  abandon(): void {
    if (this.#message.kind === 'read') this.cancel();
  }

  get #outcome(): Outcome {
    return this.#message.kind === 'propose' && this.linkId !== 0 ? 'unknown' : 'definite';
  }

  #fail(error: FlotillaError): void {
    if (!this.#end()) return;
    this.#route?.link.cancel(this);
    this.#requester.fail(this.#message.id, error);
  }

  /** False if it had ended before. */
  #end(): boolean {
    if (this.#isEnded) return false;
    this.#isEnded = true;
    this.#dialTimer?.cancel();
    this.#onEnded();
    return true;
  }
}

/** A scan names its subject, since the other server gives each subject only a part of its long scans. */
function readOf(owner: string | undefined, bytes: Uint8Array): Uint8Array {
  const command = owner === undefined ? undefined : decodeCommand(bytes);
  const isScan = command?.operation.kind === 'range' && command.operation.end !== undefined;
  return isScan && owner !== undefined ? encodeCommand({ ...command, owner }) : new Uint8Array(bytes);
}

function isInSession(envelope: Uint8Array): boolean {
  try {
    return decodeSessionEnvelope(envelope).kind !== 'bare';
  } catch {
    // The other server refuses it.
    return false;
  }
}
