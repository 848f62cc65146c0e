import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Fleet, repository, temporaryFolder, type TemporaryFolder, until } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { Certificates, tlsOf, type TlsSettings } from './harness/certificates.js';
import { connect } from './harness/client.js';
import { type Family, parsePrometheus } from './harness/prometheus.js';
import { Expression, missingFrom, scraped, type Series } from './harness/promql.js';

interface AlertRule {
  readonly alert: string;
  readonly expr: string;
}

const fileOf = async (path: string): Promise<string> => await readFile(join(repository, path), 'utf8');

async function alertRules(): Promise<readonly AlertRule[]> {
  const { groups } = parse(await fileOf('deploy/monitoring/alerts.yaml')) as {
    readonly groups: readonly { readonly rules: readonly AlertRule[] }[];
  };
  return groups.flatMap(({ rules }) => rules);
}

/** Every expression of the dashboard, with Grafana's variables filled in. */
async function dashboardExpressions(): Promise<readonly string[]> {
  const { panels } = JSON.parse(await fileOf('deploy/monitoring/grafana-dashboard.json')) as {
    readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[];
  };
  return panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }) =>
      expr.replaceAll('$__rate_interval', '5m').replaceAll('$job', 'flotilla').replaceAll('$instance', '.*'),
    );
}

const METRICS_PAGE = 'docs/reference/metrics.md';

/** The row of a metric. A metric without samples shows no labels, so the row keeps those that the page has. */
function metricRow({ name, type, help, samples }: Family, page: string): string {
  const documented = new RegExp(`^\\| \`${name}\` +\\| \\w+ +\\|([^|]*)`, 'm').exec(page)?.[1]?.match(/\w+/g) ?? [];
  const labels = new Set([...documented, ...samples.flatMap((sample) => Object.keys(sample.labels))]);
  labels.delete('le');
  return `| \`${name}\` | ${type} | ${[...labels].join(', ')} | ${help} |\n`;
}

/** These servers run no machine and no database, so the page stands in for the metrics of those. */
function seriesOfMachines(page: string): [string, Series[]][] {
  return [...page.matchAll(/`(flotilla_(machine|tenants)\w*)`/g)].flatMap(([, name, owner]) => {
    const labels = owner === 'machine' ? { machine: '', kind: '', le: '' } : {};
    return [name!, `${name}_bucket`].map((each): [string, Series[]] => [each, [{ labels, value: 0 }]]);
  });
}

/** Alerts that depend on the test machine rather than on the servers. */
const OF_THE_MACHINE = new Set(['FlotillaDiskNearlyFull', 'FlotillaEventLoopBusy', 'FlotillaClusterWarning']);

const scrapes = async (servers: Fleet): Promise<ReadonlyMap<string, ReadonlyMap<string, Family>>> => {
  const found = new Map<string, ReadonlyMap<string, Family>>();
  for (const server of servers.up) found.set(server.name, parsePrometheus((await server.get('/metrics')).text));
  return found;
};
const scrape = async (servers: Fleet): Promise<ReadonlyMap<string, readonly Series[]>> =>
  scraped(await scrapes(servers), 'flotilla');

/** Alerts that would fire after their time, among those that one scrape decides. */
const firing = async (servers: Fleet): Promise<readonly string[]> => {
  const now = await scrape(servers);
  const rules = (await alertRules()).filter(({ alert, expr }) => !expr.startsWith('up{') && !OF_THE_MACHINE.has(alert));
  return rules.filter(({ expr }) => (new Expression(expr).evaluate(now)?.length ?? 0) > 0).map(({ alert }) => alert);
};

describe('metrics of a cluster with certificates', () => {
  let folder: TemporaryFolder;
  let servers: Fleet;
  let files: readonly TlsSettings[];

  const startCluster = async (name: string): Promise<Fleet> =>
    await Fleet.start(join(folder.path, name), {
      groups: 2,
      perServer: (place) => ({ ...files[place - 1] }),
      runtimes: ['node'],
    });

  beforeAll(async () => {
    folder = await temporaryFolder();
    const certificates = await Certificates.make(join(folder.path, 'certificates'));
    files = await Promise.all([1, 2, 3].map((place) => certificates.node(`node-${place}`, { nodeId: place })));
    servers = await startCluster('cluster');
    await using connected = await connect(servers.endpoints, { tls: await tlsOf(await certificates.client('me')) });
    await connected.client.put('secret-key', 'secret-value');
    await connected.client.get('secret-key');
  });
  afterAll(async () => {
    await servers?.[Symbol.asyncDispose]();
    await folder?.[Symbol.asyncDispose]();
  });

  test('requests are counted where they were served, and no key is in any label', async () => {
    const series = await scrape(servers);
    const put = (series.get('flotilla_requests_total') ?? []).filter(({ labels }) => labels['operation'] === 'put');
    expect(put.reduce((sum, { value }) => sum + value, 0)).toBeGreaterThanOrEqual(1);
    for (const server of servers.up) expect((await server.get('/metrics')).text).not.toContain('secret');
  });

  test('every metric and label in the alert rules and the dashboard exists', async () => {
    const now = new Map([...(await scrape(servers)), ...seriesOfMachines(await fileOf(METRICS_PAGE))]);
    const expressions = [...(await alertRules()).map(({ expr }) => expr), ...(await dashboardExpressions())];
    expect(expressions.length).toBeGreaterThan(40);
    for (const expression of expressions) expect(missingFrom(new Expression(expression), now), expression).toEqual([]);
  });

  test(`${METRICS_PAGE} has every metric of the servers (to accept a change: npm run reference)`, async () => {
    const page = await fileOf(METRICS_PAGE);
    const families = new Map([...(await scrapes(servers)).values()].flatMap((each) => [...each]));
    // The page describes these as aliases of other metrics.
    for (const name of families.keys()) if (/^flotilla_(process|nodejs)_/.test(name)) families.delete(name);
    const rows = [...families.keys()].toSorted().map((name) => metricRow(families.get(name)!, page));
    const table = `| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n${rows.join('')}`;
    await expect(page.slice(0, page.indexOf('| metric |')) + table).toMatchFileSnapshot(join(repository, METRICS_PAGE));
  });

  test('no alert fires on a healthy cluster; without a majority, an alert names the groups that have no leader', async () => {
    await using own = await startCluster('alerts');
    await until('the cluster is healthy', async () => (await firing(own)).length === 0).catch(async () =>
      expect(await firing(own)).toEqual([]),
    );
    for (const server of own.list.slice(1)) await server.kill();
    const alerts = await until('an alert fires', async () => {
      const now = await firing(own);
      return now.includes('FlotillaGroupWithoutLeader') && now.includes('FlotillaPeerDisconnected') && now;
    });
    expect(alerts).not.toContain('FlotillaTwoClusters');
  });
});
