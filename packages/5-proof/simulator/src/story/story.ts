/** An event that helps to explain a violation. */
export interface StoryLine {
  /** Virtual ms since the run began. */
  readonly atMs: number;
  /** The name of the computer. Empty if the event affects several. */
  readonly node: string;
  readonly group: number | undefined;
  readonly what: string;
  /** A fault of the plan begins or ends. */
  readonly isFault?: boolean;
}

export interface StoryPlace {
  readonly node?: string;
  readonly group?: number;
  readonly isFault?: boolean;
}

/** The notable events of a run, in order. Recording costs nothing unless `kept` is set. */
export class Story {
  readonly #now: () => number;
  readonly #kept: boolean;
  readonly #lines: StoryLine[] = [];

  constructor(options: { readonly now: () => number; readonly kept: boolean }) {
    this.#now = options.now;
    this.#kept = options.kept;
  }

  /** Whether lines are recorded. Check this before computing an expensive line. */
  get isKept(): boolean {
    return this.#kept;
  }

  get lines(): readonly StoryLine[] {
    return this.#lines;
  }

  note(what: string, { node = '', group, isFault }: StoryPlace = {}): void {
    if (!this.#kept) return;
    this.#lines.push({ atMs: this.#now(), node, group, what, ...(isFault === undefined ? {} : { isFault }) });
  }
}
