import type { CounterInput, CounterOutput, History, Operation } from '@flotilla/linearizability';

/** A command or a query that has ended. */
export interface TenantCall {
  readonly caller: string;
  readonly key: string;
  /** The name of the row that a command adds. Undefined for a query. */
  readonly name: string | undefined;
  readonly callAt: number;
  readonly returnAt: number;
  /** The number of rows that it has seen, or the outcome of its error. */
  readonly result: number | 'definite' | 'unknown';
}

/** The names of each tenant's rows, in their order, as read after all calls. */
export type FinalRows = ReadonlyMap<string, readonly string[]>;

/** Checks that each command was applied once or as its error allows, and in its caller's order. */
export function commandProblems(calls: readonly TenantCall[], final: FinalRows): string[] {
  const problems: string[] = [];
  for (const [key, names] of final) {
    const rows = Map.groupBy(names.keys(), (at) => names[at]);
    const lastRowOf = new Map<string, number>();
    for (const { caller, name, result } of calls.filter((call) => call.key === key && call.name !== undefined)) {
      const [row, ...repeats] = rows.get(name) ?? [];
      const report = (what: string): number => problems.push(`tenant ${key}: the command "${name}" ${what}`);
      rows.delete(name);
      if (row === undefined) {
        if (typeof result === 'number') report('was acknowledged, and is lost');
        continue;
      }
      if (repeats.length > 0) report(`was applied ${repeats.length + 1} times`);
      if (result === 'definite') report('was refused, and was applied');
      if (typeof result === 'number' && result !== row + 1) report(`returned ${result}, and is in row ${row + 1}`);
      if (row < (lastRowOf.get(caller) ?? 0)) report('has overtaken an earlier one of its caller');
      lastRowOf.set(caller, row);
    }
    for (const name of rows.keys()) problems.push(`tenant ${key}: nobody sent the command "${name}"`);
  }
  return problems;
}

/** Each tenant is a counter of its rows. Those rows tell what became of the commands with an unknown outcome. */
export function counterHistory(calls: readonly TenantCall[], final: FinalRows): History<CounterInput, CounterOutput> {
  const end = calls.reduce((latest, { returnAt }) => Math.max(latest, returnAt), 0);
  return calls.flatMap(({ caller, key, name, callAt, returnAt, result }): Operation<CounterInput, CounterOutput>[] => {
    const input: CounterInput = name === undefined ? { type: 'read' } : { type: 'add-and-get', amount: 1 };
    if (typeof result === 'number') return [{ process: caller, key, input, callAt, output: result, returnAt }];
    if (name === undefined || result === 'definite') return [];
    const output = (final.get(key) ?? []).indexOf(name) + 1;
    // Its caller has gone on meanwhile, so it is a process of its own.
    return output === 0 ? [] : [{ process: name, key, input, callAt, output, returnAt: end }];
  });
}
