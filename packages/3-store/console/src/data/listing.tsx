import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Failure } from './failure.js';
import { type Reading, useReading } from './use-reading.js';

/** One page of a listing. `Start` says where a page begins. */
export interface Page<Entry, Start> {
  readonly entries: readonly Entry[];
  /** Undefined on the last page. */
  readonly next: Start | undefined;
  /** There are more entries, but no page leads to them. */
  readonly isCut?: boolean;
}

/** The text of each field of a search form, by its name. */
export type Search = Readonly<Record<string, string | undefined>>;

interface ListingProps<Entry, Start> {
  /** The fields of the search form. */
  readonly children: ComponentChildren;
  readonly read: (search: Search, start: Start | undefined, signal: AbortSignal) => Promise<Page<Entry, Start>>;
  readonly show: (entries: readonly Entry[]) => VNode;
  readonly ifEmpty: string;
  /** The page is read again when it changes. */
  readonly changes?: number;
}

/** A search form, and its results page by page. It holds one page, so the size of the data does not matter. */
export function Listing<Entry, Start>({ children, read, show, ifEmpty, changes }: ListingProps<Entry, Start>): VNode {
  const [search, setSearch] = useState<Search>({});
  /** Where the pages after the first begin, up to the one that is shown. */
  const [starts, setStarts] = useState<readonly Start[]>([]);
  const reading = useReading((signal) => read(search, starts.at(-1), signal), [search, starts, changes]);
  const { entries = [], next, isCut } = reading.answer ?? {};
  const submit = (event: Event): void => {
    event.preventDefault();
    setSearch(Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement)) as Search);
    setStarts([]);
  };
  return (
    <section class="card" aria-label="Data">
      <form class="search" onSubmit={submit}>
        {children}
        <button class="primary">Show</button>
      </form>
      <Outcome reading={reading}>{entries.length === 0 ? <p class="note empty">{ifEmpty}</p> : show(entries)}</Outcome>
      {isCut === true ? (
        <p class="empty">These are the first {entries.length}. Narrow the search to see others.</p>
      ) : null}
      <div class="pager">
        <p class="note">
          Page {starts.length + 1}
          {reading.atMs === undefined ? '' : ` · read at ${new Date(reading.atMs).toLocaleTimeString()}`}
        </p>
        <button type="button" onClick={() => setStarts([...starts])}>
          Refresh
        </button>
        <button type="button" disabled={starts.length === 0} onClick={() => setStarts(starts.slice(0, -1))}>
          Previous
        </button>
        <button type="button" disabled={next === undefined} onClick={() => setStarts([...starts, next as Start])}>
          Next
        </button>
      </div>
    </section>
  );
}

/** Its children once the read has succeeded; until then, that it runs or why it failed. */
export function Outcome(props: { readonly reading: Reading<unknown>; readonly children: ComponentChildren }): VNode {
  const { answer, error } = props.reading;
  if (error !== undefined) return <Failure error={error} />;
  return answer === undefined ? <p class="note empty">Reading…</p> : <>{props.children}</>;
}

/** A text field of a search form. */
export function Field(props: {
  readonly label: string;
  readonly name: string;
  readonly placeholder: string;
  readonly suggestions?: readonly string[];
  readonly defaultValue?: string;
}): VNode {
  const { label, name, placeholder, suggestions = [], defaultValue = '' } = props;
  return (
    <label>
      {label}
      <input
        {...{ name, placeholder, defaultValue }}
        list={`${name}-list`}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
      />
      <datalist id={`${name}-list`}>
        {suggestions.map((value) => (
          <option key={value} value={value} />
        ))}
      </datalist>
    </label>
  );
}
