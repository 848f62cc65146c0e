import { expect, test } from 'vitest';
import { ProcessMetrics } from './process-metrics.js';
import { familyText, prometheusText } from './prometheus.js';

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

test('control characters in a metric label are escaped', () => {
  const name = 'x\u001B]0;title\u0007\u009B2J\u007F\u202E\r\nforged';
  const text = familyText({ name: 'a', help: '', type: 'gauge', samples: [{ labels: { name }, value: 1 }] });
  expect(text.split('\n')[2]).toBe(String.raw`a{name="x\\u001b]0;title\\u0007\\u009b2J\\u007f\\u202e\\r\nforged"} 1`);
});
