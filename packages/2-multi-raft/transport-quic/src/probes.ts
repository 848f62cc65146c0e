import type { Datagrams } from '@flotilla/quic-transport-ponyfill';
import { Datagram } from './channel-format.js';

/**
 * Keep-alive through datagrams. A liveness probe is only useful immediately. On a stream, it would wait behind other
 * data, and QUIC would keep resending it to a dead peer. Frames are not sent as datagrams, because their order is
 * guaranteed.
 */
export class Probes {
  readonly #datagrams: Datagrams;
  readonly #heard: () => void;
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  /** A datagram is waiting to be sent; a second one would add nothing. */
  #sending = false;
  #stopped = false;

  /** @param heard Called for each datagram from the other side. */
  constructor(datagrams: Datagrams, heard: () => void) {
    this.#datagrams = datagrams;
    this.#heard = heard;
    this.#reader = datagrams.readable.getReader();
    this.#writer = datagrams.createWritable().getWriter();
    void this.#read().catch(() => this.stop());
  }

  /** Sends a probe. Returns false if the path does not support datagrams. */
  send(): boolean {
    return this.#send(Datagram.PING);
  }

  #send(kind: number): boolean {
    if (this.#stopped || this.#datagrams.maxDatagramSize < 1) return false;
    if (this.#sending) return true;
    this.#sending = true;
    this.#writer.write(Uint8Array.of(kind)).then(
      () => {
        this.#sending = false;
      },
      () => this.stop(),
    );
    return true;
  }

  async #read(): Promise<void> {
    for (;;) {
      const { done, value } = await this.#reader.read();
      if (done || this.#stopped) return;
      this.#heard();
      if (value[0] === Datagram.PING) this.#send(Datagram.PONG);
    }
  }

  /** Stops probing and answering: the session has ended or does not support datagrams. */
  stop(): void {
    this.#stopped = true;
  }
}
