import type { InstanceOptions } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import type { CopyQuestion, CopyStep, ServedStep } from '../format/file-pieces.js';
import { GIVE_UP_MS } from './copy-steps.js';

/** Stale queries go to the replicas in turn. So many of them reach each replica of a large group. */
const TURNS_MAX = 12;

/** @param near The member that should answer a stale question, or 0 for the next in turn */
type Send = (question: CopyQuestion, options: InstanceOptions, near: number) => Promise<ServedStep>;

/** Takes the questions of a copy to the member that has begun it, since no other knows it. */
export class CopyRoute {
  readonly #send: Send;
  readonly #options: InstanceOptions;
  readonly #isStale: boolean;
  /** The members whose file is damaged, with their errors. */
  readonly #damaged = new Map<number, Error>();
  /** The member at which a copy should begin, or 0 for any. */
  #first: number;
  /** The member that has the present copy, or 0 if that is not known. */
  #holder = 0;

  constructor(send: Send, options: InstanceOptions, first: number) {
    this.#send = send;
    this.#options = options;
    this.#isStale = (options.consistency ?? 'linearizable') !== 'linearizable';
    this.#first = first;
  }

  async ask(question: CopyQuestion): Promise<CopyStep> {
    if (question.step === undefined) {
      const consistency = this.#holder === 0 ? 'linearizable' : 'stale';
      return await this.#askHolder(question, { consistency, timeoutMs: GIVE_UP_MS });
    }
    let step: CopyStep;
    try {
      step = await (question.step === 0 ? this.#begin(question) : this.#askHolder(question, this.#options));
    } catch (error) {
      // Without a leader, no member mends its file, but another one may have a good copy.
      if (!this.#isStale || !isFlotillaError(error, 'StorageCorrupt')) throw error;
      this.#damaged.set(this.#holder, error);
      this.#first = await this.#pick(question);
      if (this.#first === 0) throw error;
      return { kind: 'forgotten' };
    }
    // A replica that is behind must not make a damaged tenant look as if it did not exist.
    const [damage] = this.#damaged.values();
    if (step.kind === 'missing' && damage !== undefined) throw damage;
    return step;
  }

  async #begin(question: CopyQuestion): Promise<CopyStep> {
    // The member is picked first, so that a stale copy can be given up during its first step.
    this.#holder = this.#isStale ? this.#first || (await this.#pick(question)) : 0;
    const { node, step } = await this.#send(question, this.#options, this.#holder);
    this.#holder = node;
    return step;
  }

  /** A member whose file is not known to be damaged, or 0. The question changes nothing where the copy is unknown. */
  async #pick(question: CopyQuestion): Promise<number> {
    for (let turn = 0; turn < TURNS_MAX; turn++) {
      const { node } = await this.#send({ ...question, step: undefined }, this.#options, 0);
      if (!this.#damaged.has(node)) return node;
    }
    return 0;
  }

  /** A relay does not know which member is meant, so a question is repeated until it reaches that one. */
  async #askHolder(question: CopyQuestion, options: InstanceOptions): Promise<CopyStep> {
    let served = await this.#send(question, options, this.#holder);
    for (let turn = 0; this.#isStale && this.#holder !== 0 && served.node !== this.#holder && turn < TURNS_MAX; turn++)
      served = await this.#send(question, options, 0);
    return served.step;
  }
}
