import { freePorts, temporaryFolder } from '@flotilla/fleet';
import { headKeyOf } from '@flotilla/protocol/internal';
import { vshardOfKey } from '@flotilla/routing';
import * as openTelemetry from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CBaggagePropagator } from '@opentelemetry/core';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { httpApi } from '../src/http.js';
import { connect, defineMachine, type EffectContext, replicate } from '../src/index.js';
import { LocalCluster } from '../src/testing.js';

const { context, propagation, trace } = openTelemetry;
const exporter = new InMemorySpanExporter();

beforeAll(() => {
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  // Like those for B3 and X-Ray, this propagator knows no `traceparent`.
  propagation.setGlobalPropagator(new W3CBaggagePropagator());
});
afterAll(() => {
  for (const api of [trace, context, propagation]) api.disable();
});

const account = defineMachine({ initial: () => ({ cents: 0 }), commands: { credit: (state) => state.cents++ } });
const order = defineMachine({
  initial: () => ({}),
  commands: {
    pay() {
      this.effect('charge', [], { done: 'paid' });
    },
    cancel(_, id: string) {
      this.cancel(id);
    },
    paid() {
      this.send('account', 'shop', 'credit');
    },
  },
  effects: {
    async charge() {
      await Promise.resolve();
      if (this.attempt === 1) throw Object.assign(new Error('busy'), { retryAfterMs: 1 });
      trace.getTracer('test').startSpan('fetch').end();
    },
  },
});
const machines = { order, account };

/** Resolves to the id of the trace. */
function inNewTrace(call: () => Promise<unknown>): Promise<string> {
  return trace.getTracer('test').startActiveSpan('caller', (span) => call().then(() => span.spanContext().traceId));
}

const spansOf = (traceId: string) =>
  exporter.getFinishedSpans().filter((span) => span.spanContext().traceId === traceId);

/** Each span with its parent. */
function linksOf(traceId: string): string[] {
  const names = new Map(spansOf(traceId).map((span) => [span.spanContext().spanId, span.name]));
  return spansOf(traceId).map(({ name, parentSpanContext, status }) =>
    `${names.get(parentSpanContext!.spanId) ?? 'caller'} > ${name} ${status.message ?? ''}`.trim(),
  );
}

const WHOLE_ORDER = [
  'caller > command order.pay',
  'command order.pay > effect order.charge busy',
  'effect order.charge > fetch',
  'command order.pay > effect order.charge',
  'effect order.charge > timer order.paid',
  'timer order.paid > message account.credit',
];
const PATIENT = { timeout: 30_000 };

test('each call of a member, of a client and over HTTP has one trace through its effect and message', async () => {
  await using folder = await temporaryFolder();
  const listen = `ws://127.0.0.1:${(await freePorts(1))[0]}`;
  await using member = await replicate({ machines, folder: folder.path, listen, numGroups: 2, openTelemetry });
  await using client = await connect(listen, { openTelemetry });
  const callers = [member.machine('order').of('a'), client.machine<typeof order>('order').of('a')];
  // The first effect of a cluster raises its level, and its command runs again.
  await callers[0]!.pay();
  const traces = await Promise.all([0, 1, 0, 1, 0, 1].map((at) => inNewTrace(() => callers[at]!.pay())));
  const overHttp = 'a'.repeat(32);
  const headers = { traceparent: `00-${overHttp}-${'b'.repeat(16)}-01`, tracestate: 'vendor=1' };
  const body = JSON.stringify({ machine: 'order', noKey: true, name: 'pay' });
  await httpApi(await member.client(), { auth: 'none' })(
    new Request('http://localhost/v1/command', { method: 'POST', headers, body }),
  );
  for (const id of [...traces, overHttp]) await expect.poll(() => linksOf(id), PATIENT).toEqual(WHOLE_ORDER);
  expect(spansOf(overHttp).at(-1)?.spanContext().traceState?.get('vendor')).toBe('1');
  await expect.poll(async () => (await client.range({ prefix: '_machine/order/' })).kvs, PATIENT).toHaveLength(2);
});

test('a trace crosses three members, and outlives the one that began it', async () => {
  const attempts: PromiseWithResolvers<void>[] = [];
  const charge = (): Promise<void> => {
    attempts.push(Promise.withResolvers());
    return attempts.at(-1)!.promise;
  };
  const config = { numGroups: 3 };
  await using cluster = await LocalCluster.start({ machines, effects: { charge }, config, openTelemetry });
  const { client } = cluster;
  const groupOf = (machine: string, key: string) =>
    client.layout.vshards[vshardOfKey(Buffer.from(headKeyOf(key, machine)))]!;
  const key = ['a', 'b', 'c', 'd'].find((each) => groupOf('order', each) !== groupOf('account', 'shop'))!;
  await client.admin.transfer(groupOf('order', key), cluster.node('n1').nodeId);
  await client.admin.transfer(groupOf('account', 'shop'), cluster.node('n3').nodeId);
  const id = await inNewTrace(() => client.machine<typeof order>('order').of(key).pay());
  await cluster.until('the first attempt', () => attempts.length === 1);
  await client.admin.transfer(groupOf('order', key), cluster.node('n2').nodeId);
  attempts[0]!.reject({ message: 'busy', retryAfterMs: 1 });
  await cluster.until('the second attempt', () => attempts.length === 2);
  await cluster.crash('n1');
  attempts[1]!.resolve();
  await expect.poll(() => linksOf(id), PATIENT).toEqual(WHOLE_ORDER.filter((link) => !link.endsWith('fetch')));
});

test('the span of a cancelled effect is marked, and is not an error', async () => {
  const started = Promise.withResolvers<string>();
  function charge(this: EffectContext): Promise<void> {
    started.resolve(this.id);
    return new Promise(() => undefined);
  }
  await using cluster = await LocalCluster.start({ nodes: 1, machines, effects: { charge }, openTelemetry });
  const instance = cluster.client.machine<typeof order>('order').of();
  const id = await inNewTrace(() => instance.pay());
  await instance.cancel(await started.promise);
  await expect
    .poll(() => spansOf(id).at(-1), PATIENT)
    .toMatchObject({
      attributes: { 'flotilla.aborted': true },
      status: { code: openTelemetry.SpanStatusCode.UNSET },
    });
});

test.each([true, false])('a trace context is stored only if the members have the API: %s', async (hasApi) => {
  const effects = { charge: () => new Promise(() => undefined) };
  await using cluster = await LocalCluster.start({ nodes: 1, machines, effects, ...(hasApi && { openTelemetry }) });
  const id = await inNewTrace(() => cluster.client.machine<typeof order>('order').of().pay());
  const { kvs } = await cluster.client.range({ prefix: '_machine/' });
  expect(kvs.some(({ value }) => Buffer.from(value).includes(id))).toBe(hasApi);
});
