import { nothing, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';

/** Asks a member for its wall clock, in whole ms since 1970. */
export const WALL_CLOCK: RequestKind<undefined, number> = {
  id: RequestId.WallClock,
  name: 'reading of the wall clock',
  question: nothing,
  answer: varint,
};
