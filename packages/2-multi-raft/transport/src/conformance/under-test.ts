import type { Runtime } from '@flotilla/runtime';
import type { Transport, TransportLimits } from '../transport.js';

/** A peer that uses only the carrier, to do what an honest peer never does. */
export interface RawPeer {
  /** Sends one message of the carrier. */
  send(message: Uint8Array): void;
  /** Resolves when the other side has ended the connection. */
  readonly closed: Promise<void>;
  close(): void;
}

/** A transport under test: its dialling and its listening side, which may be the same object. */
export interface TransportUnderTest {
  readonly dialler: Transport;
  readonly listener: Transport;
  /** The clock for deadlines. */
  readonly runtime: Runtime;
  /** Address to listen on; with port 0 if the carrier has ports. */
  readonly address: string;
  /** An address without a listener that refuses connections. */
  readonly unreachable: string;
  /** An address that accepts connections but never answers, if the carrier supports that. */
  readonly silent?: string;
  /** Connects without a handshake, if the carrier supports that. */
  connectRaw?(address: string): Promise<RawPeer>;
  /** Settles as `work` does; advances time if the clock does not run by itself. */
  settle<T>(work: Promise<T>): Promise<T>;
  /** Called after the test, with both transports closed. */
  dispose?(): Promise<void>;
}

/** Options for `transportConformance`. */
export interface TransportConformanceOptions {
  /**
   * Creates a transport under test with these limits. Called once per test. A transport that runs in real time needs
   * neither `runtime` nor `settle`.
   */
  create(
    limits: Partial<TransportLimits>,
  ): Promise<Omit<TransportUnderTest, 'runtime' | 'settle'> & Partial<TransportUnderTest>>;
  /** Optional features of the carrier. */
  readonly supports: {
    /** Addresses have ports, and port 0 picks a free one. */
    readonly ports: boolean;
  };
}
