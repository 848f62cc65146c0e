import { expect, test } from 'vitest';
import { ProcessMetrics } from './process-metrics.js';
import { prometheusText } from './prometheus.js';

test('NaN is written in the notation of Prometheus, also in scrapes that follow each other at once', async () => {
  const processMetrics = new ProcessMetrics();
  const families = [
    { name: 'flotilla_nothing', help: 'h', type: 'gauge', samples: [{ labels: {}, value: Number.NaN }] },
  ] as const;
  for (let scrape = 0; scrape < 3; scrape++) {
    const values = (await prometheusText(families, processMetrics))
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'));
    expect(values).toContain('flotilla_nothing NaN');
    for (const line of values) expect(line).toMatch(/ (-?\d|[+-]Inf$|NaN$)/);
  }
});
