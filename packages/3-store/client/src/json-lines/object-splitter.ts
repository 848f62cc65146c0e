import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';

/** The longest object. The largest value fits even if each of its bytes is written as an escape. */
export const OBJECT_CHARACTERS_MAX: number = 8 * 1_048_576;

/** Where an object begins. */
export interface InputPosition {
  readonly line: number;
  /** Its number in a list, which may be all on one line; 0 outside of lists. */
  readonly entry: number;
}

/** The text of one object, not yet parsed. */
export interface FoundObject extends InputPosition {
  readonly text: string;
  /** Whether it is in the list `kvs` of etcd's output. */
  readonly isInKvs: boolean;
}

export function placeText({ line, entry }: InputPosition): string {
  return entry === 0 ? `line ${line}` : `line ${line}, entry ${entry}`;
}

export function badLine(place: InputPosition, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('source', `${placeText(place)}: ${reason}`);
}

const BEFORE_KVS = /"kvs"\s*:\s*$/;
/** A byte order mark is among them, because `cat` leaves one in front of each file. */
const SEPARATORS = ' \t\r\n,\uFEFF';

/**
 * Cuts text that arrives in chunks into JSON objects: those at the top level, in an array there, or in the list `kvs`
 * of such an object. It only finds their ends and counts lines, and leaves the grammar to `JSON.parse`.
 */
export class ObjectSplitter {
  #line = 1;
  #entries = 0;
  #isInArray = false;
  /** The object whose `kvs` are being read. It is yielded after them, with an empty list. */
  #outer: FoundObject | undefined;
  /** The open object: its start, its text from earlier chunks, and its open brackets. */
  #start: InputPosition = { line: 1, entry: 0 };
  #text = '';
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** Where the text so far ends. */
  get place(): InputPosition {
    return { line: this.#line, entry: 0 };
  }

  get isBetweenObjects(): boolean {
    return this.#depth === 0;
  }

  /** Yields the objects that end in this chunk. @throws {FlotillaError} InvalidArgument */
  *push(chunk: string): Generator<FoundObject, void, undefined> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk.charAt(at);
      if (this.#isInString) this.#inString(character);
      else if (character === '\n') this.#line++;
      else if (this.#depth === 0) {
        this.#betweenObjects(chunk, at);
        from = at;
      } else if (character === '"') this.#isInString = true;
      else if (character === '[' && this.#isBeforeKvs(chunk, from, at)) this.#outer = this.#take(chunk, from, at);
      else if (character === '{' || character === '[') this.#depth++;
      else if ((character === '}' || character === ']') && --this.#depth === 0) yield this.#take(chunk, from, at);
    }
    if (this.#depth > 0) this.#append(chunk.slice(from));
  }

  /** @throws {FlotillaError} InvalidArgument if the text has ended too early */
  end(): void {
    if (this.#depth > 0)
      throw badLine(this.#start, 'the object is not closed: a } is missing, or the input is cut off');
    if (this.#isInList) throw badLine(this.place, 'the list is not closed: a ] is missing, or the input is cut off');
  }

  get #isInList(): boolean {
    return this.#isInArray || this.#outer !== undefined;
  }

  #inString(character: string): void {
    if (character === '\n') throw badLine(this.place, 'a string is not closed. Write a line break in it as \\n');
    if (this.#isEscaped) this.#isEscaped = false;
    else if (character === '\\') this.#isEscaped = true;
    else if (character === '"') this.#isInString = false;
  }

  #betweenObjects(chunk: string, at: number): void {
    const character = chunk.charAt(at);
    if (character === '{') {
      this.#start = { line: this.#line, entry: this.#isInList ? ++this.#entries : 0 };
      this.#depth = 1;
    } else if (character === ']' && this.#outer !== undefined) {
      [this.#start, this.#text, this.#depth] = [this.#outer, this.#outer.text, 1];
      this.#outer = undefined;
    } else if (character === (this.#isInArray ? ']' : '[') && this.#outer === undefined) {
      this.#isInArray = !this.#isInArray;
    } else if (!SEPARATORS.includes(character)) {
      const [found] = chunk.slice(at, at + 100).split(/[\r\n]/);
      throw badLine(this.place, `expected a JSON object such as {"key":"a","value":"b"}, got ${shown(found)}`);
    }
  }

  #isBeforeKvs(chunk: string, from: number, at: number): boolean {
    if (this.#depth !== 1 || this.#outer !== undefined) return false;
    const before = at - from >= 64 ? chunk.slice(at - 64, at) : this.#text.slice(-64) + chunk.slice(from, at);
    return BEFORE_KVS.test(before);
  }

  #take(chunk: string, from: number, last: number): FoundObject {
    this.#append(chunk.slice(from, last + 1));
    const { line, entry } = this.#start;
    const found = { line, entry, text: this.#text, isInKvs: this.#outer !== undefined };
    this.#text = '';
    this.#depth = 0;
    return found;
  }

  #append(text: string): void {
    if (this.#text.length + text.length > OBJECT_CHARACTERS_MAX) {
      throw badLine(this.#start, `the object is longer than ${OBJECT_CHARACTERS_MAX} characters, or a } is missing`);
    }
    this.#text += text;
  }
}
