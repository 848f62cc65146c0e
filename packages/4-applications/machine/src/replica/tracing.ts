import type { OpenTelemetry } from '@flotilla/client';
import { traceIn } from '@flotilla/client/internal/machine';
import { type Call, traceHeadersOf } from '@flotilla/protocol/internal';
import { failureOf, stackOf } from '../instance/failure.js';
import type { InstanceAddress } from '../instance/instance-address.js';

/** One run of user code in a trace. */
interface Span {
  /** The context for the work that the run orders. See `Call.trace`. */
  readonly trace: string | undefined;
  /** Makes it the active span, so that those of the user's own instrumentation become its children. */
  run<T>(code: () => T): T;
  fail(thrown: unknown): void;
  /** Marks a run that a cancellation or a stop has cut off. That is not an error, so it must raise no alert. */
  abort(): void;
  end(): void;
}

const NO_SPAN: Span = {
  trace: undefined,
  run: (code) => code(),
  fail: () => undefined,
  abort: () => undefined,
  end: () => undefined,
};

/** The inverse of `traceIn`. */
function contextOf(api: OpenTelemetry, trace: string): unknown {
  const { traceparent = '', tracestate } = traceHeadersOf(trace);
  const [, traceId, spanId, flags = ''] = traceparent.split('-');
  return api.trace.setSpanContext(api.ROOT_CONTEXT, {
    traceId,
    spanId,
    traceFlags: Number.parseInt(flags, 16),
    traceState: api.createTraceState(tracestate),
    isRemote: true,
  });
}

/** Makes a span for each run of a command or an effect, if the program has passed in OpenTelemetry's API. */
export class Tracing {
  readonly #api: OpenTelemetry | undefined;

  constructor(api: OpenTelemetry | undefined) {
    this.#api = api;
  }

  start(
    kind: 'command' | 'timer' | 'message' | 'effect',
    { machine, userKey }: InstanceAddress,
    { name, trace }: Pick<Call, 'name' | 'trace'>,
    attributes?: Readonly<Record<string, string | number>>,
  ): Span {
    const api = this.#api;
    if (api === undefined) return NO_SPAN;
    // The active context is that of whatever woke the member, so the parent comes only from the call.
    const parent = trace === undefined ? api.ROOT_CONTEXT : contextOf(api, trace);
    const options = {
      kind: kind === 'command' ? api.SpanKind.SERVER : api.SpanKind.CONSUMER,
      attributes: { 'flotilla.machine': machine, 'flotilla.key': userKey, ...attributes },
    };
    const span = api.trace.getTracer('flotilla').startSpan(`${kind} ${machine}.${name}`, options, parent);
    const context = api.trace.setSpan(parent, span);
    return {
      trace: traceIn(api, context),
      run: <T>(code: () => T) => api.context.with(context, code) as T,
      fail(thrown) {
        const failure = failureOf(thrown);
        const [type, message] = [failure.name.toWellFormed(), failure.message.toWellFormed()];
        span.recordException({ name: type, message, stack: stackOf(thrown) });
        span.setStatus({ code: api.SpanStatusCode.ERROR, message });
      },
      abort: () => void span.setAttribute('flotilla.aborted', true),
      end: () => span.end(),
    };
  }
}
