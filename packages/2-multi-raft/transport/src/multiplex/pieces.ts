/** The first bytes of a hello, "FLOT", which distinguish it from anything else. */
export const MAGIC = 0x544f_4c46;
/** The lowest version of this format that is supported. */
export const FORMAT_VERSION_MIN = 1;
/** The highest version of this format that is supported. */
export const FORMAT_VERSION_MAX = 2;
/** The first version with acknowledgements and priorities. */
export const PACED_FORMAT_VERSION = 2;

/** Maximum size of a piece in bytes: what a lane sends before the next one has its turn. */
export const PIECE_BYTES_MAX: number = 64 * 1024;
/** Maximum unsent data in a socket, and therefore the maximum message size. */
export const UNSENT_BYTES_MAX: number = 256 * 1024;
/** A larger message could never be sent. */
export const MESSAGE_BYTES_MAX: number = UNSENT_BYTES_MAX;
/** Maximum size of a piece without its bytes: a kind, a number, a length. */
export const PIECE_HEADER_BYTES_MAX = 24;
/** The most that a lane may write per turn. */
export const LANE_ROOM_BYTES: number = PIECE_BYTES_MAX + PIECE_HEADER_BYTES_MAX;
/** A frame or body is not split into parts smaller than this. */
export const PART_BYTES_MIN = 1_024;

/** Maximum size of a hello or refusal, in bytes. */
export const HELLO_BYTES_MAX = 4_096;
/** Maximum size of a proof, in bytes. */
export const PROOF_BYTES_MAX = 4_096;
/** Maximum size of a stream's header, and of its answer, in bytes. */
export const STREAM_HEADER_BYTES_MAX: number = 65_536;
/** Maximum number of unread bytes of a stream. */
export const STREAM_WINDOW_BYTES: number = 1_048_576;
/** Maximum number of streams that one side has opened and that have not ended on both sides. */
export const STREAMS_MAX = 64;
/** Maximum size of the text sent with an aborted stream, in bytes. */
export const ABORT_TEXT_BYTES_MAX = 1_024;
