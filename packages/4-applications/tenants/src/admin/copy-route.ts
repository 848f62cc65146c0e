import type { InstanceOptions } from '@flotilla/client';
import { isFlotillaError, notReady } from '@flotilla/errors/internal';
import type { AddressedQuestion, CopyQuestion, CopyStep, ServedStep } from '../format/file-pieces.js';
import { GIVE_UP_MS } from './copy-steps.js';

type Send = (question: AddressedQuestion, options: InstanceOptions) => Promise<ServedStep>;

const FORGOTTEN: CopyStep = { kind: 'forgotten' };

/** Addresses the questions of a copy to the member that has begun it, since no other knows it. */
export class CopyRoute {
  readonly #send: Send;
  readonly #options: InstanceOptions;
  readonly #isStale: boolean;
  /** The members that have no good file. */
  readonly #passedOver: number[] = [];
  /** The error of the first damaged file. */
  #damage: Error | undefined;
  /** The member with the newest replica, which a stale copy leaves only if its file is damaged; or 0 for any. */
  #newest: number;
  /** The member that has the present copy, or 0 if that is not known. */
  #holder = 0;

  constructor(send: Send, options: InstanceOptions, newest: number) {
    this.#send = send;
    this.#options = options;
    this.#isStale = (options.consistency ?? 'linearizable') !== 'linearizable';
    this.#newest = newest;
  }

  async ask(question: CopyQuestion): Promise<CopyStep> {
    if (question.step === undefined) return await this.#giveUp(question);
    if (question.step === 0) this.#holder = 0;
    if (this.#isStale) return await this.#askStale(question);
    const { node, step } = await this.#send(this.#addressed(question, 0), this.#options);
    this.#holder ||= node;
    return step;
  }

  async #askStale(question: CopyQuestion): Promise<CopyStep> {
    // The member is picked first, so that the copy can be given up during its first step.
    this.#holder ||= this.#newest || (await this.#pick(question));
    try {
      const { node, step } = await this.#send(this.#addressed(question, this.#holder), this.#options);
      // Another member takes over the first step from one that is full.
      if (question.step === 0 && step.kind !== 'forgotten') this.#holder = node;
      // A replica that is behind must not make a damaged tenant look as if it did not exist.
      if (step.kind !== 'missing' || this.#damage === undefined) return step;
    } catch (error) {
      if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
      this.#damage ??= error;
    }
    // Without a leader, no member mends its file, but another one may have a good copy.
    this.#passedOver.push(this.#holder);
    this.#newest = 0;
    return FORGOTTEN;
  }

  /** The question changes nothing where the copy is unknown. */
  async #pick(question: CopyQuestion): Promise<number> {
    const { node } = await this.#send(this.#addressed({ ...question, step: undefined }, 0), this.#options);
    if (node === 0) throw this.#damage ?? notReady('no replica of the tenant answers');
    return node;
  }

  async #giveUp(question: CopyQuestion): Promise<CopyStep> {
    const node = this.#holder;
    if (this.#isStale && node === 0) return FORGOTTEN;
    const consistency = node === 0 ? 'linearizable' : 'stale';
    return (await this.#send(this.#addressed(question, node), { consistency, timeoutMs: GIVE_UP_MS })).step;
  }

  #addressed(question: CopyQuestion, node: number): AddressedQuestion {
    const mustWait = this.#newest !== 0 && question.step !== undefined;
    return { ...question, node, mustWait, passedOver: this.#passedOver };
  }
}
