import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { repository, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { SEVERITIES } from '../../../packages/4-applications/node/src/health/problem-kinds.js';

/** A test of promtool: after 70 minutes of these series, one alert fires for each of these kinds. */
const caseOf = (series: readonly (readonly [series: string, values: string])[], kinds: readonly string[]) => ({
  interval: '1m',
  input_series: series.map(([each, values]) => ({ series: each, values })),
  promql_expr_test: [
    {
      expr: 'count by (kind) (ALERTS{alertstate="firing"})',
      eval_time: '70m',
      exp_samples: kinds.map((kind) => ({ labels: `{kind="${kind}"}`, value: 1 })),
    },
  ],
});

const PROBLEMS = { ...SEVERITIES, new_outage: 'unavailable', new_fault: 'degraded', new_warning: 'warning' };

const problems = (count: number) =>
  Object.entries(PROBLEMS).map(
    ([kind, severity]) =>
      [`flotilla_cluster_problems{job="flotilla",kind="${kind}",severity="${severity}"}`, `${count}+0x80`] as const,
  );

const commandsThatFail = (percent: number) =>
  [
    ['flotilla_machine_runs_total{job="flotilla",machine="shop",kind="command"}', '0+100x80'],
    ['flotilla_machine_failures_total{job="flotilla",machine="shop",kind="command"}', `0+${percent}x80`],
  ] as const;

test('each problem of the status fires one alert, also a kind that is added later', async ({ skip }) => {
  skip(spawnSync('promtool', ['--version']).error !== undefined, 'promtool is not installed');
  const tests = [
    caseOf(problems(1), Object.keys(PROBLEMS)),
    caseOf([...problems(0), ...commandsThatFail(10)], []),
    caseOf(commandsThatFail(90), ['command']),
  ];
  await using folder = await temporaryFolder();
  const file = join(folder.path, 'tests.yaml');
  await writeFile(file, JSON.stringify({ rule_files: [join(repository, 'deploy/monitoring/alerts.yaml')], tests }));
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
});
