import { memoryUsage } from 'node:process';
import type { MetricFamily, MetricSample } from '@flotilla/cluster';
import { systemRuntime } from '@flotilla/runtime/system';
import { collectDefaultMetrics, Counter, Gauge, Registry } from 'prom-client';

/** The prefix of Flotilla's own metrics. */
const PREFIX = 'flotilla_';

/**
 * Gauges whose names end in `_total`, like counters. Ready-made dashboards use them, so they stay, but they get no
 * prefixed copy.
 */
const MISNAMED: ReadonlySet<string> = new Set([
  'nodejs_active_handles_total',
  'nodejs_active_requests_total',
  'nodejs_active_resources_total',
]);

const MICROSECONDS = 1e6;
const MILLISECONDS = 1e3;

/** Metrics of the process: CPU, memory, event loop. */
export class ProcessMetrics {
  readonly #register = new Registry();

  constructor() {
    if ('deno' in process.versions) registerWithoutProc(this.#register);
    else collectDefaultMetrics({ register: this.#register });
  }

  /** Each metric under its standard name, and again with the prefix `flotilla_`. */
  async read(): Promise<readonly MetricFamily[]> {
    const families = (await this.#register.getMetricsAsJSON()).map(familyOf);
    const own = families.filter(({ name }) => !MISNAMED.has(name));
    return [...families, ...own.map((family) => ({ ...family, name: `${PREFIX}${family.name}` }))];
  }
}

type LibraryMetric = Awaited<ReturnType<Registry['getMetricsAsJSON']>>[number];

function familyOf({ name, help, type, values }: LibraryMetric): MetricFamily {
  return {
    name,
    help,
    // The library's default metrics have no other types.
    type: String(type) as MetricFamily['type'],
    samples: values.map(({ value, labels, ...rest }): MetricSample => {
      const series = 'metricName' in rest ? String(rest.metricName) : name;
      const texts = Object.fromEntries(Object.entries(labels).map(([label, text]) => [label, String(text)]));
      if (series === name) return { labels: texts, value };
      return { labels: texts, value, part: series.slice(name.length + 1) as 'bucket' | 'sum' | 'count' };
    }),
  };
}

/** Registers the default metrics that need no /proc, which Deno opens only with all permissions. */
function registerWithoutProc(register: Registry): void {
  const cpu = (name: string, help: string, read: () => number): void => {
    let before = 0;
    register.registerMetric(
      new Counter({
        name: `process_cpu_${name}`,
        help,
        registers: [],
        collect() {
          const now = read();
          this.inc((now - before) / MICROSECONDS);
          before = now;
        },
      }),
    );
  };
  cpu('user_seconds_total', 'Total user CPU time spent in seconds.', () => process.cpuUsage().user);
  cpu('system_seconds_total', 'Total system CPU time spent in seconds.', () => process.cpuUsage().system);
  cpu('seconds_total', 'Total user and system CPU time spent in seconds.', () => {
    const { user, system } = process.cpuUsage();
    return user + system;
  });
  const gauge = (name: string, help: string, read: () => number | Promise<number>): void => {
    register.registerMetric(
      new Gauge({
        name,
        help,
        registers: [],
        async collect() {
          this.set(await read());
        },
      }),
    );
  };
  const started = systemRuntime.wallClock() / MILLISECONDS - process.uptime();
  gauge('process_start_time_seconds', 'Start time of the process since unix epoch in seconds.', () => started);
  gauge('process_resident_memory_bytes', 'Resident memory size in bytes.', () => memoryUsage().rss);
  gauge('nodejs_heap_size_total_bytes', 'Process heap size from Node.js in bytes.', () => memoryUsage().heapTotal);
  gauge('nodejs_heap_size_used_bytes', 'Process heap size used from Node.js in bytes.', () => memoryUsage().heapUsed);
  gauge('nodejs_external_memory_bytes', 'Node.js external memory size in bytes.', () => memoryUsage().external);
  gauge('nodejs_eventloop_lag_seconds', 'Lag of event loop in seconds.', async () => {
    const from = systemRuntime.now();
    await new Promise<void>((resolve) => systemRuntime.nextTurn(resolve));
    return (systemRuntime.now() - from) / MILLISECONDS;
  });
}
