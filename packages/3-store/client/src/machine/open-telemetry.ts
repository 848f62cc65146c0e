import type { Rule } from '@flotilla/errors';
import { traceOf } from '@flotilla/protocol/internal';

/** What Flotilla uses of the module that `import * as openTelemetry from '@opentelemetry/api'` gives. */
export interface OpenTelemetry {
  readonly ROOT_CONTEXT: unknown;
  readonly SpanKind: { readonly SERVER: number; readonly CONSUMER: number };
  readonly SpanStatusCode: { readonly ERROR: number };
  readonly context: { active(): unknown; with(context: unknown, run: () => unknown): unknown };
  createTraceState(text?: string): unknown;
  readonly trace: {
    getSpanContext(
      context: unknown,
    ):
      | { traceId: string; spanId: string; traceFlags: number; traceState?: { serialize(): string } | undefined }
      | undefined;
    setSpanContext(context: unknown, spanContext: object): unknown;
    setSpan(context: unknown, span: unknown): unknown;
    getTracer(name: string): {
      startSpan(
        name: string,
        options: object,
        context: unknown,
      ): {
        recordException(error: Error): void;
        setAttribute(name: string, value: boolean): unknown;
        setStatus(status: object): unknown;
        end(): void;
      };
    };
  };
}

export const OPEN_TELEMETRY: Rule = {
  must: 'be the module @opentelemetry/api, version 1.1 or later',
  holds: (api) =>
    ['ROOT_CONTEXT', 'SpanKind', 'SpanStatusCode', 'context', 'createTraceState', 'trace'].every(
      (name) => name in Object(api),
    ),
};

/** The W3C trace context of one of OpenTelemetry's contexts. The program's propagator may write another format. */
export function traceIn(api: OpenTelemetry, context: unknown): string | undefined {
  const span = api.trace.getSpanContext(context);
  if (span === undefined) return undefined;
  const flags = span.traceFlags.toString(16).padStart(2, '0');
  return traceOf({
    traceparent: `00-${span.traceId}-${span.spanId}-${flags}`,
    tracestate: span.traceState?.serialize(),
  });
}
