import { createMessage, type Message } from '@flotilla/raft-core';
import type { StoredSnapshot } from '@flotilla/storage';
import type { ConnectionFlow } from '@flotilla/transport';
import {
  decodeSnapshotStreamAnswer,
  encodeSnapshotStreamHeader,
  type SnapshotStreamAnswer,
  type SnapshotStreamHeader,
} from '@flotilla/wire/internal';
import { asError } from '../errors.js';
import type { Group } from '../group/group.js';
import type { TransferProgress } from './catch-up-pace.js';
import { chunkHeader, endMark } from './chunk-framing.js';
import type { SnapshotContext, SnapshotFiles } from './snapshot-files.js';
import { StreamedSnapshot } from './streamed-snapshot.js';
import { type Throttle, transferAborted, withStepTimeout } from './throttle.js';

/** A transfer makes progress if it sends one step within the stall timeout. A step is what the link carries in `ms`. */
const STEP = { ms: 20, bytesMin: 64 * 1024, bytesMax: 512 * 1024 };

/** One snapshot on its way to one peer. */
export interface OutgoingTransfer {
  readonly context: SnapshotContext;
  readonly files: SnapshotFiles;
  readonly throttle: Throttle;
  readonly group: Group;
  /** The MsgSnap that has asked for it. */
  readonly message: Message;
  readonly source: StoredSnapshot | StreamedSnapshot;
  readonly signal: AbortSignal;
  readonly progress: TransferProgress;
  /** @throws if this node must no longer send it */
  readonly checkMaySend: () => void;
}

/**
 * Opens a stream, sends the content from `offset`, and returns the peer's answer. Without an offset it sends nothing,
 * and only asks how much the peer has.
 */
export async function sendFrom(transfer: OutgoingTransfer, offset: number | undefined): Promise<SnapshotStreamAnswer> {
  const { context, files, throttle, message, source, signal, progress } = transfer;
  const { peers, runtime, options, isSilent } = context;
  const header = encodeSnapshotStreamHeader(headerOf(transfer, offset ?? 0));
  const step = <T>(promise: Promise<T>): Promise<T> =>
    withStepTimeout(runtime, 'transfer of a snapshot', options.stallTimeoutMs, signal, promise);
  const stream = await step(peers.openSnapshotStream(message.to, header, signal));
  const write = async (bytes: Uint8Array): Promise<void> => {
    for (let sent = 0; sent < bytes.length;) {
      if (isSilent()) throw transferAborted();
      const part = bytes.subarray(sent, sent + stepBytes(peers.flowOf(message.to)));
      await step(stream.write(part));
      sent += part.length;
      progress.sentBytes += part.length;
    }
  };
  try {
    if (offset !== undefined) {
      const isStreamed = source instanceof StreamedSnapshot;
      for await (const piece of isStreamed ? source.read(offset) : files.read(source, offset)) {
        for (let at = 0; at < piece.length; at += options.chunkBytes) {
          transfer.checkMaySend();
          const chunk = piece.subarray(at, at + options.chunkBytes);
          await throttle.take(chunk.length, signal);
          await write(chunkHeader(chunk));
          await write(chunk);
        }
      }
      if (isStreamed) await write(endMark(source.checksum));
    }
    return decodeSnapshotStreamAnswer(await step(stream.finish()));
  } catch (error) {
    stream.abort(asError(error));
    throw error;
  }
}

function stepBytes(flow: ConnectionFlow | undefined): number {
  if (flow === undefined || flow.bytesPerSecond === Infinity) return STEP.bytesMin;
  return Math.min(Math.max(Math.floor((flow.bytesPerSecond * STEP.ms) / 1_000), STEP.bytesMin), STEP.bytesMax);
}

function headerOf({ context, files, group, message, source }: OutgoingTransfer, offset: number): SnapshotStreamHeader {
  const { index, term, confState } = source instanceof StreamedSnapshot ? source.title : source;
  const { type, to, from } = message;
  const snapshot = { index, term, confState, data: new Uint8Array(0) };
  const common = {
    clusterEpoch: context.epoch.current(),
    group: group.id,
    incarnation: group.incarnation,
    message: createMessage({ type, to, from, term: message.term, snapshot }),
    offset,
  };
  if (source instanceof StreamedSnapshot) {
    const { id: streamedId, restoredBytes } = source.title;
    return { ...common, size: offset, checksum: 0, restoredBytes, streamedId };
  }
  const restoredBytes = group.machine.runningAhead?.partialSnapshots?.restoredBytes(files.bases.get(source) ?? 0);
  return { ...common, size: source.size, checksum: source.checksum, restoredBytes };
}
