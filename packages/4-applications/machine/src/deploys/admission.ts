import type { Steps } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import type { OrderedWork } from './waiting-work.js';

/** Which of some calls this member's code runs. */
export interface Admission {
  /** So many of the first. If it is 0, `refusal` is set. */
  readonly count: number;
  /** Resolves to the error for the first call; undefined if no release has its function. Rejects with NotReady. */
  readonly refusal?: () => Promise<Error | undefined>;
}

/** A timer or a message. */
export interface AcceptedWork {
  readonly id: string;
  readonly call: Call;
  readonly ordered: OrderedWork;
  readonly isMessage?: boolean;
}

/** Waits for the refusal of the first call, if there is one. */
export function* refusalIn(admission: Admission | undefined): Steps<Error | undefined> {
  let refusal: Error | undefined;
  if (admission?.refusal !== undefined) yield admission.refusal().then((error) => (refusal = error));
  return refusal;
}
