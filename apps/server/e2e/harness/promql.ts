import type { SyntaxNode } from '@lezer/common';
import { parser } from '@prometheus-io/lezer-promql';
import type { Family } from './prometheus.js';

/** One number of a scrape or of a result. */
export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A metric as an expression asks for it. */
export interface Selector {
  readonly metric: string;
  readonly matchers: readonly { readonly label: string; readonly operator: string; readonly value: string }[];
}

/** Labels that Prometheus adds to what it scrapes. */
const ADDED_LABELS = new Set(['job', 'instance']);

/** An expression in PromQL. */
export class Expression {
  readonly text: string;
  readonly #tree: SyntaxNode;

  /** @throws if the text cannot be parsed */
  constructor(text: string) {
    this.text = text;
    this.#tree = parser.parse(text).topNode;
    const [broken] = this.#all('⚠');
    if (broken !== undefined) throw new Error(`not PromQL at ${broken.from}: ${text}`);
  }

  #all(name: string): SyntaxNode[] {
    const found: SyntaxNode[] = [];
    this.#tree.cursor().iterate((node) => {
      if (node.name === name) found.push(node.node);
    });
    return found;
  }

  #textOf(node: SyntaxNode | null): string {
    return node === null ? '' : this.text.slice(node.from, node.to);
  }

  get selectors(): readonly Selector[] {
    return this.#all('VectorSelector').map((node) => this.#selector(node));
  }

  /** Labels that results are grouped or matched by. */
  get groupings(): readonly string[] {
    return this.#all('GroupingLabels').flatMap((node) =>
      node.getChildren('LabelName').map((label) => this.#textOf(label)),
    );
  }

  #selector(node: SyntaxNode): Selector {
    const matchers = node.getChild('LabelMatchers')?.getChildren('UnquotedLabelMatcher') ?? [];
    return {
      metric: this.#textOf(node.getChild('Identifier')),
      matchers: matchers.map((matcher) => ({
        label: this.#textOf(matcher.getChild('LabelName')),
        operator: this.#textOf(matcher.getChild('MatchOp')),
        value: this.#textOf(matcher.getChild('StringLiteral')).slice(1, -1),
      })),
    };
  }

  /**
   * The result over one scrape of each server; undefined where the expression needs more than one scrape. Knows what
   * our alerts use: selectors, comparisons, arithmetic, and aggregations with `by`.
   */
  evaluate(scrape: ReadonlyMap<string, readonly Series[]>): readonly Series[] | undefined {
    if (this.#all('MatrixSelector').length > 0) return undefined;
    const result = this.#value(this.#tree.firstChild, scrape);
    return typeof result === 'number' ? [{ labels: {}, value: result }] : result;
  }

  #value(node: SyntaxNode | null, scrape: ReadonlyMap<string, readonly Series[]>): number | readonly Series[] {
    const child = (name: string): number | readonly Series[] => this.#value(node?.getChild(name) ?? null, scrape);
    switch (node?.name) {
      case 'NumberDurationLiteral':
        return Number(this.#textOf(node));
      case 'ParenExpr':
        return this.#value(node.firstChild, scrape);
      case 'FunctionCallBody':
        return this.#value(node.firstChild, scrape);
      case 'VectorSelector':
        return select(this.#selector(node), scrape);
      case 'AggregateExpr':
        return aggregate(this.#textOf(node.getChild('AggregateOp')), this.#by(node), child('FunctionCallBody'));
      case 'BinaryExpr': {
        const operator = this.#textOf(node.firstChild?.nextSibling ?? null);
        return combine(operator, this.#value(node.firstChild, scrape), this.#value(node.lastChild, scrape));
      }
      default:
        throw new Error(`${node?.name} is not known here: ${this.text}`);
    }
  }

  #by(node: SyntaxNode): readonly string[] {
    const labels = node.getChild('AggregateModifier')?.getChild('GroupingLabels')?.getChildren('LabelName') ?? [];
    return labels.map((label) => this.#textOf(label));
  }
}

/** The series that Prometheus would have after scraping these servers, by name. */
export function scraped(
  servers: ReadonlyMap<string, ReadonlyMap<string, Family>>,
  job: string,
): ReadonlyMap<string, readonly Series[]> {
  const byName = new Map<string, Series[]>();
  for (const [instance, families] of servers) {
    for (const { name, labels, value } of [...families.values()].flatMap(({ samples }) => samples)) {
      const series = byName.get(name) ?? [];
      byName.set(name, series);
      series.push({ labels: { ...labels, job, instance }, value });
    }
  }
  return byName;
}

/** The metrics, labels and label values that an expression needs but no server has. */
export function missingFrom(expression: Expression, scrape: ReadonlyMap<string, readonly Series[]>): string[] {
  const missing: string[] = [];
  const labels = new Set(ADDED_LABELS);
  for (const { metric, matchers } of expression.selectors) {
    // Prometheus generates this series.
    if (metric === 'up') continue;
    const series = scrape.get(metric) ?? [];
    if (series.length === 0) missing.push(metric);
    for (const name of series.flatMap((each) => Object.keys(each.labels))) labels.add(name);
    for (const { label, operator, value } of matchers) {
      const has = series.some((each) => label in each.labels && (operator !== '=' || each.labels[label] === value));
      if (!has && !ADDED_LABELS.has(label)) missing.push(`${metric}{${label}${operator}"${value}"}`);
    }
  }
  return [...missing, ...expression.groupings.filter((label) => !labels.has(label))];
}

function select({ metric, matchers }: Selector, scrape: ReadonlyMap<string, readonly Series[]>): readonly Series[] {
  const matches: Readonly<Record<string, (actual: string, value: string) => boolean>> = {
    '=': (actual, value) => actual === value,
    '!=': (actual, value) => actual !== value,
    '=~': (actual, value) => new RegExp(`^(?:${value})$`).test(actual),
    '!~': (actual, value) => !new RegExp(`^(?:${value})$`).test(actual),
  };
  return (scrape.get(metric) ?? []).filter(({ labels }) =>
    matchers.every(({ label, operator, value }) => matches[operator]?.(labels[label] ?? '', value)),
  );
}

function aggregate(operation: string, by: readonly string[], input: number | readonly Series[]): readonly Series[] {
  if (typeof input === 'number') throw new Error('a number is not aggregated');
  const groups = Map.groupBy(input, ({ labels }) => JSON.stringify(by.map((label) => labels[label] ?? '')));
  return [...groups.values()].map((group) => {
    const values = group.map(({ value }) => value);
    const results: Readonly<Record<string, number>> = {
      max: Math.max(...values),
      min: Math.min(...values),
      count: values.length,
      sum: values.reduce((sum, value) => sum + value, 0),
    };
    const value = results[operation];
    if (value === undefined) throw new Error(`${operation} is not known here`);
    return { labels: Object.fromEntries(by.map((label) => [label, group[0]?.labels[label] ?? ''])), value };
  });
}

const ARITHMETIC: Readonly<Record<string, (a: number, b: number) => number>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
};
const COMPARISONS: Readonly<Record<string, (a: number, b: number) => boolean>> = {
  '==': (a, b) => a === b,
  '!=': (a, b) => a !== b,
  '<': (a, b) => a < b,
  '>': (a, b) => a > b,
  '<=': (a, b) => a <= b,
  '>=': (a, b) => a >= b,
};

function combine(
  operator: string,
  left: number | readonly Series[],
  right: number | readonly Series[],
): number | readonly Series[] {
  const calculate = ARITHMETIC[operator];
  const compare = COMPARISONS[operator];
  if (typeof left === 'number') {
    if (typeof right !== 'number' || calculate === undefined) throw new Error(`number ${operator} is not known here`);
    return calculate(left, right);
  }
  const other = (labels: Series['labels']): number | undefined =>
    typeof right === 'number' ? right : right.find((each) => isSame(each.labels, labels))?.value;
  return left.flatMap(({ labels, value }) => {
    const operand = other(labels);
    if (operand === undefined) return [];
    if (calculate !== undefined) return [{ labels, value: calculate(value, operand) }];
    if (compare === undefined) throw new Error(`${operator} is not known here`);
    return compare(value, operand) ? [{ labels, value }] : [];
  });
}

function isSame(a: Series['labels'], b: Series['labels']): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}
