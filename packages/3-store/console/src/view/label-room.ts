/** The room that a text takes in the picture. */
export interface Box {
  readonly left: number;
  readonly top: number;
  readonly right: number;
  readonly bottom: number;
}

/** Width of a letter of a label (px). */
export const LETTER_PX = 7.6;
/** How far letters reach above and below their baseline (px). */
const ABOVE_PX = 12;
const BELOW_PX = 4;

/** Where a text begins, as a share of its width before its anchor. */
const BEFORE_ANCHOR = { start: 0, middle: 0.5, end: 1 } as const;

export type Anchor = keyof typeof BEFORE_ANCHOR;

/** @param y The baseline */
export function boxOfText(text: string, x: number, y: number, anchor: Anchor = 'middle'): Box {
  const width = text.length * LETTER_PX;
  const left = x - BEFORE_ANCHOR[anchor] * width;
  return { left, top: y - ABOVE_PX, right: left + width, bottom: y + BELOW_PX };
}

/** Gives out the room of one picture. A label that comes earlier wins. */
export class LabelRoom {
  readonly #taken: Box[] = [];

  /** For a text that is always drawn. */
  reserve(box: Box): void {
    this.#taken.push(box);
  }

  /** Takes the room if all of it is free. Returns whether it was. */
  take(box: Box): boolean {
    const isFree = this.#taken.every(
      (other) =>
        box.right <= other.left || other.right <= box.left || box.bottom <= other.top || other.bottom <= box.top,
    );
    if (isFree) this.reserve(box);
    return isFree;
  }
}
