import { availableParallelism, loadavg, release } from 'node:os';
import { parseArgs } from 'node:util';
import type {
  BatchShape,
  BenchPage,
  ClusterFigures,
  ClusterPlan,
  StorageFigures,
  StoragePlan,
} from './browser-plan.js';
import { isOverBudget, weighBundles } from './bundles.js';
import { ChromiumPage, findChromium } from './chromium.js';
import { bundleTable, clusterTable, storageTable } from './browser-tables.js';

export const BROWSER_USAGE: string = `bench browser [--groups 1,8,64] [--entries 1,16] [--outstanding 1,16] [--clients 1,16,64] [--seconds 0.3] [--runs 5]

Measures in Chromium, with its profile on this disk: durable batches per second of the browser logs and of the same bytes written
without Flotilla (strict IndexedDB transactions, flushed writes to a file); durable puts through a cluster of three workers in a
page; and the size of all bundles for browsers. CHROMIUM selects the browser.`;

interface Plans {
  readonly storage: StoragePlan;
  readonly cluster: ClusterPlan;
}

const VALUE_BYTES = 256;
const NUM_GROUPS = 8;

/** The environment of the command. */
export interface BrowserCommandEnvironment {
  readonly print: (line: string) => void;
  /** Folder of this app, from which the page and the bundles are built. */
  readonly app: string;
}

/**
 * Measures storage, a cluster in a page and bundles, and prints a table for each.
 *
 * @returns 1 if a bundle exceeds its budget
 */
export async function runBrowser(words: readonly string[], { print, app }: BrowserCommandEnvironment): Promise<number> {
  const plans = plansOf(words);
  const executable = findChromium();
  if (executable === undefined) {
    print('Chromium was not found, so it is not measured; set CHROMIUM=/path/to/chromium');
  } else {
    for (const line of await measureInChromium(executable, app, plans)) print(line);
  }
  const bundles = await weighBundles(app);
  for (const line of bundleTable(bundles)) print(line);
  return bundles.some(isOverBudget) ? 1 : 0;
}

async function measureInChromium(executable: string, app: string, { storage, cluster }: Plans): Promise<string[]> {
  await using browser = await ChromiumPage.open(executable, app);
  const head = `Chromium ${browser.version}, ${release()}, ${availableParallelism()} cores, load ${load()}`;
  const { page } = browser;
  const kept = await page.evaluate(
    (plan): Promise<readonly StorageFigures[]> =>
      (globalThis as unknown as { readonly benchPage: BenchPage }).benchPage.storage(plan),
    storage,
  );
  const put = await page.evaluate(
    (plan): Promise<readonly ClusterFigures[]> =>
      (globalThis as unknown as { readonly benchPage: BenchPage }).benchPage.cluster(plan),
    cluster,
  );
  return [head, ...storageTable(kept), '', ...clusterTable(put, kept), `load at the end ${load()}`, ''];
}

const load = (): string => loadavg()[0]?.toFixed(1) ?? '?';

function plansOf(words: readonly string[]): Plans {
  const { values } = parseArgs({
    args: [...words],
    options: {
      groups: { type: 'string', default: '1,8,64' },
      entries: { type: 'string', default: '1,16' },
      outstanding: { type: 'string', default: '1,16' },
      clients: { type: 'string', default: '1,16,64' },
      seconds: { type: 'string', default: '0.3' },
      runs: { type: 'string', default: '5' },
    },
  });
  const shapes = wholes('outstanding', values.outstanding).flatMap((outstanding) =>
    wholes('groups', values.groups).flatMap((groups) =>
      wholes('entries', values.entries).map((entries): BatchShape => ({ groups, entries, outstanding })),
    ),
  );
  const seconds = Number(values.seconds);
  if (!(seconds > 0)) throw new RangeError(`--seconds must be a positive number, got ${values.seconds}`);
  const [runs = 1] = wholes('runs', values.runs);
  return {
    storage: { shapes, seconds, runs },
    cluster: {
      clients: wholes('clients', values.clients),
      valueBytes: VALUE_BYTES,
      numGroups: NUM_GROUPS,
      seconds: seconds * 4,
      runs,
    },
  };
}

function wholes(name: string, list: string): readonly number[] {
  const numbers = list.split(',').map(Number);
  if (!numbers.every((number) => Number.isSafeInteger(number) && number > 0)) {
    throw new RangeError(`--${name} must be a list of positive integers, got ${list}`);
  }
  return numbers;
}
