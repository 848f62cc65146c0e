import { concat, decode, encode, u32, versioned } from '@flotilla/bytes/internal';
import { type FlotillaError, malformedFrame, toFlotillaError, unsupportedVersion } from '@flotilla/errors/internal';
import { ChunkReader } from '../../host/async/chunk-reader.js';
import { applyAtOnce } from '../../host/group/machine-checks.js';
import type { Command, PinnedSnapshot, StateMachine } from '../../host/state-machine.js';
import { applyMetadata } from './apply-metadata.js';
import { entryRefusal } from './entry-refusal.js';
import { decodeMetadataEntry } from './metadata-entry.js';
import { encodeMetadataResult } from './metadata-result.js';
import { decodeMetadataState, EMPTY_METADATA, encodeMetadataState, type MetadataState } from './metadata-state.js';

/** Called after each batch that changed the state, and after a restore. Must not throw. */
type MetadataListener = (state: MetadataState, previous: MetadataState) => void;

const SNAPSHOT_VERSION = 1;
/** The version and length that precede the state in a snapshot. */
const STATE_LENGTH_BYTES = 5;
const STATE_BYTES_MAX = 64 * 1024 * 1024;
const STATE_LENGTH = versioned(SNAPSHOT_VERSION, u32, unsupportedVersion('a snapshot of group 0', SNAPSHOT_VERSION));

/**
 * The state machine of group 0. A command that cannot be decoded throws, which stops group 0 on this node: skipping it
 * would let replicas diverge. A refused command changes nothing, on all replicas alike.
 */
export class MetadataStateMachine implements StateMachine {
  #state: MetadataState = EMPTY_METADATA;
  readonly #user: StateMachine | undefined;
  readonly #listener: MetadataListener;

  constructor(options: { readonly user?: StateMachine | undefined; readonly listener: MetadataListener }) {
    this.#user = options.user;
    this.#listener = options.listener;
  }

  get state(): MetadataState {
    return this.#state;
  }

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    const previous = this.#state;
    const results = commands.map((command) => this.#applyOne(command));
    if (this.#state !== previous) this.#listener(this.#state, previous);
    return results;
  }

  #applyOne(command: Command): Uint8Array {
    const entry = decodeMetadataEntry(command.data);
    const { state, result } = applyMetadata(this.#state, entry, command);
    this.#state = state;
    if (entry.kind !== 'user') return encodeMetadataResult(result);
    const [value] = this.#user ? applyAtOnce(this.#user, [{ ...command, data: entry.command }]) : [];
    return encodeMetadataResult({ node: 0, value: value ?? new Uint8Array(0) });
  }

  /** Every replica would stop at a command that it cannot read, and again after each restart. */
  refusal(command: Uint8Array): FlotillaError | undefined {
    try {
      const entry = decodeMetadataEntry(command);
      return entry.kind === 'user' ? this.#user?.refusal?.(entry.command) : entryRefusal(entry);
    } catch (error) {
      return toFlotillaError(error);
    }
  }

  snapshot(): PinnedSnapshot {
    return metadataSnapshot(this.#state, this.#user);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const source = new ChunkReader(chunks, (bytes) =>
      malformedFrame(`a snapshot of group 0 ends after ${bytes} bytes`),
    );
    const length = decode(STATE_LENGTH, await source.take(STATE_LENGTH_BYTES));
    if (length > STATE_BYTES_MAX) throw malformedFrame(`a snapshot of group 0 claims ${length} bytes of state`);
    const state = decodeMetadataState(await source.take(length));
    await this.#user?.restore(source.rest());
    const previous = this.#state;
    this.#state = state;
    this.#listener(state, previous);
  }
}

/** A snapshot of group 0: the metadata, followed by the snapshot of the user's state machine. */
export function metadataSnapshot(state: MetadataState, userMachine: StateMachine | undefined): PinnedSnapshot {
  const encoded = encodeMetadataState(state);
  const user = userMachine?.snapshot();
  return {
    async *read() {
      yield concat([encode(STATE_LENGTH, encoded.length), encoded]);
      if (user !== undefined) yield* user.read();
    },
    release: () => user?.release(),
  };
}
