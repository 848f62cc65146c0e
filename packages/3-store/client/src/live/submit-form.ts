import { invalidArgument, shown } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';

/** The longest pause between two presses that count as one, by the defaults of Windows and macOS (ms). */
const DOUBLE_PRESS_MS = 500;
/** The types of field in which one types or picks a value anew for each entry. Choices stay as they are. */
const TYPED = /^(text|textarea|search|email|url|tel|password|number|date|datetime-local|month|week|time)$/;

// The client is compiled without the types of the DOM.
declare const FormData: new (form: unknown, submitter: unknown) => Iterable<[string, unknown]>;

interface Field extends EventTarget {
  readonly name: string;
  readonly type: string;
  readonly value: string;
  readonly defaultValue: string;
}

interface Click {
  /** The number of clicks in quick succession. */
  readonly detail: number;
  preventDefault(): void;
}

interface Button {
  addEventListener(type: 'click', listener: (click: Click) => void): void;
}

/** The `submit` event of a form, as the DOM or a framework gives it. */
export interface FormSubmitEvent {
  readonly target: unknown;
  readonly submitter?: unknown;
  /** React's events have the submitter only here. */
  readonly nativeEvent?: unknown;
  preventDefault(): void;
}

type Values = Record<string, unknown>;

/** One submit of a form, with the values that its fields had then. */
interface Entry {
  readonly form: unknown;
  readonly values: Values;
  readonly succeeded: PromiseWithResolvers<boolean>;
}

/**
 * Makes the handler of a form's `submit` event. Text stays in its field until it is stored, so a failure loses none. A
 * person may type and submit the next entry behind it meanwhile. That entry waits, and is sent without the first.
 *
 * @param submit Sends the input that a function gives, and reports what that function throws. It never rejects
 */
export function formHandler(
  runtime: Runtime,
  submit: (inputOf: () => Values) => Promise<boolean>,
): (event: FormSubmitEvent) => Promise<boolean> {
  /** The first one is under way. */
  const entries: Entry[] = [];
  let emptied: { readonly entry: Entry; readonly untilMs: number } | undefined;

  async function sendAll(): Promise<void> {
    for (let entry = entries[0]; entry !== undefined; entry = entries[0]) {
      const { form, values } = entry;
      const sent = { ...values };
      const hasSucceeded = await submit(() => sent);
      const queued = entries.filter((other) => other.form === form).map((other) => other.values);
      if (hasSucceeded) removeText(form, sent, queued);
      if (!isSame(values, sent)) emptied = { entry, untilMs: runtime.now() + DOUBLE_PRESS_MS };
      for (const ended of entries.splice(0, hasSucceeded ? 1 : Infinity)) ended.succeeded.resolve(hasSucceeded);
    }
  }

  return async (event) => {
    event.preventDefault();
    const { target: form, submitter = (event.nativeEvent as FormSubmitEvent | undefined)?.submitter } = event;
    // A near cluster answers between the two clicks of a double click.
    (submitter as Button | null | undefined)?.addEventListener('click', ignoreSecondClick);
    let values: Values;
    try {
      values = valuesOf(form, submitter);
    } catch (error) {
      return await submit(() => {
        throw error;
      });
    }
    const last = entries.at(-1) ?? (emptied && runtime.now() < emptied.untilMs ? emptied.entry : undefined);
    if (last !== undefined && last.form === form && isSame(values, last.values)) return false;
    const succeeded = Promise.withResolvers<boolean>();
    if (entries.push({ form, values, succeeded }) === 1) void sendAll();
    return await succeeded.promise;
  };
}

function ignoreSecondClick(click: Click): void {
  if (click.detail > 1) click.preventDefault();
}

/** The named fields of a form. @throws {FlotillaError} InvalidArgument */
function valuesOf(form: unknown, submitter: unknown): Values {
  const values = new Map<string, unknown>();
  for (const [name, value] of new FormData(form, submitter)) {
    if (values.has(name))
      throw invalidArgument('form', `the form has two values for ${shown(name)}; pass them to submit`);
    values.set(name, value);
  }
  return Object.fromEntries(values);
}

/** A field that is disabled now has no value, and counts as unchanged. */
function isSame(now: Values, before: Values): boolean {
  return Object.entries(now).every(([name, value]) => before[name] === value);
}

/** Takes the text that was stored out of the fields, and out of the values that were read from them. */
function removeText(form: unknown, sent: Values, readEarlier: readonly Values[]): void {
  for (const field of (form as { readonly elements: Iterable<Field> }).elements) {
    const { name, type, value, defaultValue } = field;
    const stored = sent[name];
    // React keeps the default of a field that it controls equal to its value.
    if (!TYPED.test(type) || typeof stored !== 'string' || value === defaultValue) continue;
    const rest = (text: unknown): unknown => {
      if (text === stored) return defaultValue;
      return stored !== defaultValue && typeof text === 'string' && text.startsWith(stored)
        ? text.slice(stored.length)
        : text;
    };
    for (const values of readEarlier) if (name in values) values[name] = rest(values[name]);
    if (rest(value) === value) continue;
    // Frameworks learn of a change by this event. React ignores it if its own setter on the element has seen the value.
    Reflect.set(Object.getPrototypeOf(field) as object, 'value', rest(value), field);
    field.dispatchEvent(new Event('input', { bubbles: true }));
  }
}
