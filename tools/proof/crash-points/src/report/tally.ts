export type Layer = 'storage' | 'node' | 'flips' | 'tenants';

/** A state from which a replica did not recover. */
export interface Unrecovered {
  readonly layer: Layer;
  /** Arguments that repeat the test of this state. */
  readonly replay: string;
  readonly why: string;
}

/**
 * The result of a damage: the replica has the same state, refused the folder, or has an earlier state that it cannot
 * tell from the current one.
 */
export type FlipOutcome = 'same' | 'refused' | 'earlier';

/** Counts the results of a run. */
export class Tally {
  readonly unrecovered: Unrecovered[] = [];
  crashStates = 0;
  flips = 0;
  readonly #log: (line: string) => void;
  readonly #points = new Map<string, { tried: number; of: number }>();
  readonly #survivals = new Map<Layer, { complete: number; sampled: number }>();
  readonly #states = new Map<Layer, number>();
  readonly #flips = new Map<string, number>();

  /** @param log Receives a line for each failure as soon as it is found. */
  constructor(log: (line: string) => void = () => undefined) {
    this.#log = log;
  }

  /** Adds to the number of tested crash points of a kind. */
  points(where: string, tried: number, of: number): void {
    const before = this.#points.get(where) ?? { tried: 0, of: 0 };
    this.#points.set(where, { tried: before.tried + tried, of: before.of + of });
  }

  /** Notes whether all survivals of a crash point were tested, or only a sample. */
  survivals(layer: Layer, isComplete: boolean): void {
    const counts = this.#survivals.get(layer) ?? { complete: 0, sampled: 0 };
    if (isComplete) counts.complete++;
    else counts.sampled++;
    this.#survivals.set(layer, counts);
  }

  /** Runs the test of one crash state. If it throws, the state counts as unrecovered. */
  async crashState(layer: Layer, replay: string, work: () => Promise<void>): Promise<void> {
    this.crashStates++;
    this.#states.set(layer, (this.#states.get(layer) ?? 0) + 1);
    try {
      await work();
    } catch (error) {
      this.fail(layer, replay, error);
    }
  }

  /** Runs the test of one flip or other damage. If it throws, the state counts as unrecovered. */
  async flip(kind: string, replay: string, work: () => Promise<FlipOutcome>): Promise<void> {
    this.flips++;
    try {
      const key = `${kind}: ${await work()}`;
      this.#flips.set(key, (this.#flips.get(key) ?? 0) + 1);
    } catch (error) {
      this.fail('flips', replay, error);
    }
  }

  /** The counts, as lines of text. */
  report(): string[] {
    const lines: string[] = [];
    for (const [where, { tried, of }] of this.#points) {
      lines.push(`${where}: ${tried} of ${of} crash points${tried < of ? ', sampled' : ''}`);
    }
    for (const [layer, { complete, sampled }] of this.#survivals) {
      lines.push(`${layer}: all survivals at ${complete} points, a sample at ${sampled}`);
    }
    for (const [layer, states] of this.#states) lines.push(`${layer}: ${states} crash states`);
    for (const [outcome, count] of this.#flips) lines.push(`flips, ${outcome}: ${count}`);
    return lines;
  }

  summary(): string {
    return `${this.crashStates} crash states, ${this.flips} flips, ${this.unrecovered.length} unrecovered`;
  }

  /** Records a state that was not recovered, or an operation that fails even without a crash or damage. */
  fail(layer: Layer, replay: string, error: unknown): void {
    const why = textOf(error);
    this.unrecovered.push({ layer, replay, why });
    this.#log(`not recovered: npm run crash-points -- ${replay}\n  ${why}`);
  }
}

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined || error.message.includes(': ')
    ? error.message
    : `${error.message}: ${textOf(error.cause)}`;
}
