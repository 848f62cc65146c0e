// Stores an answer while it streams. Each piece is a replicated write, so text is collected first.
import type { DatabaseEffectContext } from 'flotilla/sqlite';
import type { commands, queries } from './chat.ts';

const PIECE_EVERY_MS = 100;
/** A short piece waits this long for more text, and a shorter activity is not worth a write. */
const PATIENCE_MS = 1_000;
const SHORT_PIECE_LENGTH = 30;

type Chat = DatabaseEffectContext<typeof commands, typeof queries>['instance'];

export class Draft {
  text = '';
  readonly #chat: Chat;
  readonly #timer = setInterval(() => this.#storeWhatIsDue(), PIECE_EVERY_MS);
  #stored = { length: 0, at: 0 };
  /** Undefined until the model sends something. */
  #activity: { text: string; since: number } | undefined;
  /** Undefined while the chat may still show why an earlier attempt has failed. */
  #storedActivity: string | undefined;

  constructor(chat: Chat, isFirstAttempt: boolean) {
    this.#chat = chat;
    if (isFirstAttempt) this.#storedActivity = '';
  }

  /** Says what the model is doing. It is empty while the model writes its answer. */
  setActivity(text: string): void {
    if (text !== this.#activity?.text) this.#activity = { text, since: Date.now() };
  }

  /** Stores the rest. */
  end(): void {
    clearInterval(this.#timer);
    this.#storePiece();
  }

  #storeWhatIsDue(): void {
    const { length, at } = this.#stored;
    if (this.text.length - length > SHORT_PIECE_LENGTH || Date.now() - at > PATIENCE_MS) this.#storePiece();
    if (this.#activity === undefined) return;
    const { text, since } = this.#activity;
    if (text === this.#storedActivity || (text !== '' && Date.now() - since < PATIENCE_MS)) return;
    void this.#chat.setActivity((this.#storedActivity = text));
  }

  #storePiece(): void {
    const { text } = this;
    const end = /[\uD800-\uDBFF]/.test(text.slice(-1)) ? text.length - 1 : text.length; // Keeps an emoji whole.
    if (end === this.#stored.length) return;
    // A model cannot continue the text of an earlier attempt, so the first piece replaces it.
    void this.#chat.addPiece(text.slice(this.#stored.length, end), this.#stored.length === 0);
    this.#stored = { length: end, at: Date.now() };
  }
}
