// A W3C trace context as one text: the `traceparent`, then a space and the `tracestate` if there is one.

/** The headers of W3C Trace Context. */
interface TraceHeaders {
  readonly traceparent?: string | undefined;
  readonly tracestate?: string | undefined;
}

/** An id of zeros is invalid. Spans have such ids while no SDK is set up. A later version may add fields. */
const PARENT = /^(?!ff|00.{53}-)[\da-f]{2}(-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2})(?:-|$)/;
const PARENT_LENGTH = 55;
/** The standard asks to pass on at least 512 characters, and to drop entries above 128 first. */
const STATE_LENGTH_MAX = 512;
const LONG_ENTRY_LENGTH = 128;
const ENTRIES_MAX = 32;

/** What is invalid is left out, since a broken trace must not fail a call. */
export function traceOf({ traceparent = '', tracestate = '' }: TraceHeaders): string | undefined {
  const fields = PARENT.exec(traceparent.trim())?.[1];
  if (fields === undefined) return undefined;
  const state = stateOf(tracestate);
  return state === '' ? `00${fields}` : `00${fields} ${state}`;
}

/** The entries without the white space around them. A long state loses whole entries, from its end. */
function stateOf(header: string): string {
  const all = header.split(',').map((entry) => entry.trim());
  const entries = all.filter((entry) => /^[ -~]+$/.test(entry)).slice(0, ENTRIES_MAX);
  // -1 stands for the last entry.
  while (entries.join(',').length > STATE_LENGTH_MAX)
    entries.splice(
      entries.findLastIndex(({ length }) => length > LONG_ENTRY_LENGTH),
      1,
    );
  return entries.join(',');
}

export function traceHeadersOf(trace: string): TraceHeaders {
  return { traceparent: trace.slice(0, PARENT_LENGTH), tracestate: trace.slice(PARENT_LENGTH + 1) };
}
