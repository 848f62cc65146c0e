import type { Action } from '@flotilla/console/run/run-plan';
import type { RecordedCall } from '@flotilla/console/run/run-record';
import {
  checkLinearizability,
  keyValue,
  type KeyValueInput,
  type KeyValueOutput,
  type Operation,
} from '@flotilla/linearizability';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { submitOnFirstClick } from './first-click.js';

const SHOWN_MAX = 8;
/** A longer key or value would not fit into the logs and the calls that show it. */
const CHARACTERS_MAX = 60;
const MODEL = keyValue();
type Called = Operation<KeyValueInput<string>, KeyValueOutput<string>>;

const VERDICTS = {
  linearizable: {
    says: 'Linearizable ✓',
    why: 'All answers fit one order of events, as if there were a single server that never fails.',
  },
  'not-linearizable': { says: 'Not linearizable ✗', why: 'No order of events explains these answers.' },
  unknown: { says: 'Not decided', why: 'There are too many open calls to check.' },
} as const;

/** Options for `ClientPanel`. */
export interface ClientPanelProps {
  readonly calls: readonly RecordedCall[];
  readonly timeMs: number;
  readonly act: (action: Action) => void;
}

/** The visitor as a client: reads and writes, what became of them, and whether the answers fit together. */
export function ClientPanel({ calls, timeMs, act }: ClientPanelProps): VNode {
  const [key, setKey] = useState('x');
  const [value, setValue] = useState('1');
  const [refusal, setRefusal] = useState<string>();
  const begun = calls.filter(({ calledMs }) => calledMs <= timeMs);
  const answered = begun.filter(({ returnedMs }) => returnedMs !== undefined && returnedMs <= timeMs).length;
  const verdict = useMemo(() => check(begun, timeMs), [begun.length, answered, calls]);
  const shown = begun.slice(-SHOWN_MAX);
  const fromMs = shown[0]?.calledMs ?? 0;
  const span = Math.max(60, timeMs - fromMs);
  const isUnderWay = begun.some(
    ({ call, returnedMs = Infinity }) =>
      returnedMs > timeMs && call.operation === 'put' && call.key === key && call.value === value,
  );
  const repetition = isUnderWay ? 'This write is still under way, and was not sent again.' : undefined;
  const send = (action: Action, found: string | undefined): void => {
    setRefusal(found);
    if (found === undefined) act(action);
  };
  return (
    <section class="client" aria-label="Your reads and writes">
      <div class="heading">
        <h2>Your reads and writes</h2>
        {shown.length === 0 ? null : (
          <p class={`verdict ${verdict}`} data-testid="verdict" title={VERDICTS[verdict].why}>
            {VERDICTS[verdict].says}
          </p>
        )}
      </div>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          send({ kind: 'put', key, value }, refusalOf('key', key) ?? refusalOf('value', value) ?? repetition);
        }}
      >
        <label>
          Key <input value={key} onInput={(event) => setKey(event.currentTarget.value)} />
        </label>
        <label>
          Value <input value={value} onInput={(event) => setValue(event.currentTarget.value)} />
        </label>
        <button type="submit" class="primary" onClick={submitOnFirstClick}>
          Write
        </button>
        <button type="button" onClick={() => send({ kind: 'get', key }, refusalOf('key', key))}>
          Read
        </button>
      </form>
      {refusal === undefined ? null : (
        <p class="refusal" role="alert">
          {refusal}
        </p>
      )}
      {shown.length === 0 ? (
        <p class="note">Nothing yet. What you write and read here is sent by a real client, and appears in the logs.</p>
      ) : (
        <ol class="calls" aria-live="polite" aria-label="Calls, the newest first" tabIndex={0}>
          {shown.toReversed().map((each) => (
            <CallRow key={each.call.id} recorded={each} timeMs={timeMs} fromMs={fromMs} span={span} />
          ))}
        </ol>
      )}
    </section>
  );
}

/** Why a text is not sent; undefined if it is. */
function refusalOf(field: 'key' | 'value', text: string): string | undefined {
  if (text === '') return `Type a ${field} first.`;
  if (text.length <= CHARACTERS_MAX) return undefined;
  return `The ${field} has ${text.length} characters, and this page takes at most ${CHARACTERS_MAX}. Nothing was sent.`;
}

function CallRow(props: {
  readonly recorded: RecordedCall;
  readonly timeMs: number;
  readonly fromMs: number;
  readonly span: number;
}): VNode {
  const { recorded, timeMs, fromMs, span } = props;
  const { call, calledMs, returnedMs, outcome } = recorded;
  const isOpen = returnedMs === undefined || returnedMs > timeMs;
  const left = (100 * (calledMs - fromMs)) / span;
  const width = (100 * ((isOpen ? timeMs : returnedMs) - calledMs)) / span;
  return (
    <li class={isOpen ? 'open' : outcome?.kind} data-testid={`call-${call.id}`}>
      <b>{callWords(recorded)}</b>
      <span>{isOpen ? 'waiting …' : outcomeWords(recorded)}</span>
      <i class="bar" style={{ marginLeft: `${left}%`, width: `max(3px, ${width}%)` }} />
    </li>
  );
}

function callWords({ call: { operation, key, value } }: RecordedCall): string {
  if (operation === 'put') return `write ${key} = ${value}`;
  return `${operation === 'get' ? 'read' : 'delete'} ${key}`;
}

function outcomeWords({ call, calledMs, returnedMs, outcome }: RecordedCall): string {
  if (outcome === undefined || returnedMs === undefined) return 'waiting …';
  const took = `${Math.round(returnedMs - calledMs)} ms`;
  if (outcome.kind !== 'answered') {
    return outcome.kind === 'unknown'
      ? `no answer after ${took}: perhaps done, perhaps not`
      : `refused after ${took}: ${outcome.reason}`;
  }
  if (call.operation !== 'get') return `done in ${took}`;
  return `${outcome.value === null ? 'no such key' : `“${outcome.value}”`} in ${took}`;
}

/**
 * Whether the answers until a time are those of one correct store. Each call is a process of its own, since calls may
 * overlap.
 */
function check(calls: readonly RecordedCall[], timeMs: number): keyof typeof VERDICTS {
  const history = calls.flatMap((recorded): Called[] => {
    const { call, calledMs, returnedMs, outcome } = recorded;
    const { id, operation, key, value } = call;
    const input: KeyValueInput<string> = operation === 'put' ? { type: 'put', key, value } : { type: operation, key };
    const begun = { process: id, input, callAt: calledMs };
    if (returnedMs === undefined || returnedMs > timeMs || outcome?.kind === 'unknown')
      return [{ ...begun, indeterminate: true }];
    if (outcome?.kind !== 'answered') return [];
    return [{ ...begun, output: outcome.value, returnAt: returnedMs }];
  });
  return checkLinearizability(MODEL, history, { budget: { milliseconds: 200 }, now: () => performance.now() }).verdict;
}
