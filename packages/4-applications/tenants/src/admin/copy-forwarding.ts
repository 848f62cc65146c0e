import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { AddressedQuestion, CopyQuestion, CopyStep, ServedStep } from '../format/file-pieces.js';

/** The replicas of a tenant, as one of them sees them. */
export interface CopyMembers {
  readonly own: number;
  /** The others that are connected and alive. */
  readonly others: readonly number[];
  ask(node: number, question: CopyQuestion): Promise<CopyStep>;
}

const FORGOTTEN: CopyStep = { kind: 'forgotten' };

/**
 * Has a client's question answered by the member that it is meant for. A relay or a retry may take it to any replica,
 * which therefore passes it on.
 */
export async function forwardQuestion(
  members: CopyMembers,
  { node, mustWait, passedOver, ...question }: AddressedQuestion,
): Promise<ServedStep> {
  const { own, others } = members;
  const ask = async (member: number): Promise<ServedStep> => ({
    node: member,
    step: await members.ask(member, question),
  });
  if (node === own || (node === 0 && !passedOver.includes(own))) return await ask(own);
  if (node === 0) {
    // Only a question without a step may go to several members, since a step takes a slot on each.
    const asked = question.step === undefined ? others.filter((other) => !passedOver.includes(other)) : [];
    return await Promise.any(asked.map(ask)).catch(() => ({ node: 0, step: FORGOTTEN }));
  }
  try {
    if (others.includes(node)) return await ask(node);
  } catch (error) {
    if (isFlotillaError(error, 'StorageCorrupt')) throw error;
    if (isFlotillaError(error, 'Overloaded')) {
      if (mustWait || question.step !== 0 || passedOver.includes(own)) throw error;
      // The client would blame a failure of this member on the one that it has named.
      return await ask(own).catch(() => Promise.reject(error));
    }
  }
  if (mustWait) throw notReady(`the newest replica, on node ${node}, does not answer or has moved`);
  return { node: own, step: FORGOTTEN };
}
