import { invalidArgument, shown } from '@flotilla/errors/internal';

// The client is compiled without the types of the DOM.
declare const FormData: new (form: unknown) => Iterable<[string, unknown]>;

/** The `submit` event of a form, as the DOM or a framework gives it. */
export interface FormSubmitEvent {
  readonly target: unknown;
  preventDefault(): void;
}

/** The named fields of a form. @throws {FlotillaError} InvalidArgument */
export function fieldsOf(form: unknown): Record<string, unknown> {
  const fields = new Map<string, unknown>();
  for (const [name, value] of new FormData(form)) {
    if (fields.has(name))
      throw invalidArgument('form', `the form has two values for ${shown(name)}; pass them to submit`);
    fields.set(name, value);
  }
  return Object.fromEntries(fields);
}

/** Whether a form still has these fields. A field that is disabled now counts as unchanged. */
export function isUnchanged(form: unknown, fields: Readonly<Record<string, unknown>>): boolean {
  return [...new FormData(form)].every(([name, value]) => fields[name] === value);
}

/** Resets a form, and returns the fields that it has then. */
export function resetForm(form: unknown): Record<string, unknown> {
  (form as { reset(): void }).reset();
  return Object.fromEntries(new FormData(form));
}
