import { blob, struct, varint } from '@flotilla/bytes/internal';
import type { Proposed } from '../group/completion-sink.js';
import { RequestId, type RequestKind } from '../peers/peer-requests.js';

/** A command for one group. */
export interface ForwardedProposal {
  readonly group: number;
  readonly command: Uint8Array;
}

/** A command that a member sends to the leader of its group; answered once it is applied there. */
export const PROPOSE_TO_GROUP: RequestKind<ForwardedProposal, Proposed> = {
  id: RequestId.ProposeToGroup,
  name: 'propose to a group',
  fenced: false,
  open: false,
  question: struct({ group: varint, command: blob() }),
  answer: struct({ group: varint, index: varint, term: varint, result: blob() }),
};
