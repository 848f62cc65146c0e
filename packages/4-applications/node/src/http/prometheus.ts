import type { MetricFamily, MetricSample } from '@flotilla/cluster';
import { printable } from '../log/printable.js';
import type { ProcessMetrics } from './process-metrics.js';

/** The given metrics and those of the process (CPU, memory, event loop), in the text format of Prometheus. */
export async function prometheusText(
  families: Iterable<MetricFamily>,
  processMetrics: ProcessMetrics,
): Promise<string> {
  return [...families, ...(await processMetrics.read())].map(familyText).join('');
}

/** Media type of the text. */
export const TEXT_FORMAT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** A family of metrics in the text format of Prometheus, version 0.0.4. */
export function familyText({ name, help, type, samples }: MetricFamily): string {
  const lines = samples.map((sample) => sampleText(name, sample));
  return `# HELP ${name} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}

function sampleText(name: string, { labels, value, part }: MetricSample): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
  const series = part === undefined ? name : `${name}_${part}`;
  return `${series}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${numberText(value)}\n`;
}

/** The format has an escape for line feeds only. Other control characters become text. */
function escaped(text: string): string {
  return text
    .split('\n')
    .map((line) => printable(line).replaceAll('\\', '\\\\').replaceAll('"', '\\"'))
    .join('\\n');
}

function numberText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}
