// What members tell each other about their machines. Each request is answered with the same facts of the receiver.
import { list, struct, utf8, varint } from '@flotilla/bytes/internal';
import { RequestId, type RequestKind } from '@flotilla/cluster/internal';
import type { Code } from './code-choice.js';

/** Empty for a member that does not run the machine. */
const CODE = list(list(utf8()));

export interface MachineFacts {
  readonly name: string;
  readonly code: Code;
  /** The highest version of any stored instance that the sender knows of. */
  readonly storedVersion: number;
}

const FACTS = list(struct<MachineFacts>({ name: utf8(), code: CODE, storedVersion: varint }));

export const ALL_MACHINES: RequestKind<readonly MachineFacts[], readonly MachineFacts[]> = {
  id: RequestId.AllMachines,
  name: 'exchange the commands and stored versions of all machines',
  question: FACTS,
  answer: FACTS,
};
