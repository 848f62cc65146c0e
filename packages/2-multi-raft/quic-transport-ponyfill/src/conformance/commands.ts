/** The suite's commands for its peer: the first line of a stream opened by the suite, as JSON. */
export type Command =
  /** Send back everything after the line. */
  | { readonly do: 'echo' }
  /** Read to the end, then answer with the checksum. */
  | { readonly do: 'sum' }
  /** Send a pattern of this many bytes, then end. */
  | { readonly do: 'source'; readonly bytes: number; readonly seed: number }
  /** Read nothing more until released, then continue like `sum`. */
  | { readonly do: 'hold'; readonly tag: string }
  | { readonly do: 'release'; readonly tag: string }
  /** Write the pattern in pieces of 16 KiB, and record the progress and the outcome. */
  | { readonly do: 'fill'; readonly tag: string; readonly bytes: number; readonly seed: number }
  /** Answer with the `Progress` of a `fill` or `watch`. */
  | { readonly do: 'progress'; readonly tag: string }
  /** Like `progress`, but wait until it has ended. */
  | { readonly do: 'outcome'; readonly tag: string }
  /** Read to the end, and record the progress and the outcome. */
  | { readonly do: 'watch'; readonly tag: string }
  /** Send a word, then abort the writable with this code. */
  | { readonly do: 'abort'; readonly code: number }
  /** Cancel the readable with this code. */
  | { readonly do: 'cancel'; readonly code: number }
  /**
   * Open this many streams at the same time, send "stream n" on each, and answer with the list of replies once all have
   * ended.
   */
  | { readonly do: 'open-bidirectional'; readonly count: number }
  /** Open this many streams at the same time and send "stream n" on each. Answer when all have been sent. */
  | { readonly do: 'open-unidirectional'; readonly count: number }
  /** Send this many datagrams that contain their numbers. */
  | { readonly do: 'send-datagrams'; readonly count: number }
  | { readonly do: 'close'; readonly closeCode: number; readonly reason: string };

export interface Progress {
  readonly bytes: number;
  /** Undefined while it is in progress. */
  readonly end: 'well' | { readonly code: string; readonly streamErrorCode: number | null } | undefined;
}
