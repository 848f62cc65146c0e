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
  question: {
    write: (writer, { group, command }) => {
      writer.varint(group);
      writer.bytes(command);
    },
    read: (reader) => ({ group: reader.varint(), command: reader.bytes() }),
  },
  answer: {
    write: (writer, { group, index, term, result }) => {
      writer.varint(group);
      writer.varint(index);
      writer.varint(term);
      writer.bytes(result);
    },
    read: (reader) => ({
      group: reader.varint(),
      index: reader.varint(),
      term: reader.varint(),
      result: reader.bytes(),
    }),
  },
};
