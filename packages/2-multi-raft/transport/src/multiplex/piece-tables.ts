import * as reasons from './failure-reasons.js';
import * as kinds from './piece-kinds.js';

/** The kinds as one table, for other packages. The multiplexer imports the constants, which bundlers can inline. */
export const Piece: typeof kinds = kinds;

/** Why a request has no reply. */
export const Failure: typeof reasons = reasons;
