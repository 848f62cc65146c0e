import { type BrowserTab, ENGINES, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { servePages } from './page-server.js';

const STANDING = '[data-testid=standing]';

/** Without a graphics card, drawing every frame takes the processor from the nodes. */
async function drawLess(tab: BrowserTab): Promise<void> {
  await tab.evaluate(`void Object.assign(window, {
    requestAnimationFrame: (draw) => setTimeout(() => draw(performance.now()), 250),
    cancelAnimationFrame: (id) => clearTimeout(id),
  })`);
}

/** On a busy computer, elections can take all the time of a call. The page says so, and a visitor then writes again. */
async function write(tab: BrowserTab): Promise<void> {
  let call = 0;
  const isDone = async (): Promise<boolean> => {
    await tab.click('.client [type=submit]');
    await tab.shows(`[data-testid=call-${++call}]:not(.open)`);
    return (await tab.texts(`[data-testid=call-${call}].answered`)).length > 0;
  };
  await until('a write is answered', isDone, { timeoutMs: 120_000 });
}

test.for(ENGINES)(
  '$name: the playground plays a scenario, and its live cluster keeps a key',
  async (engine, { skip }) => {
    skip(!engine.isInstalled(), `${engine.name} is not installed`);
    using pages = await servePages();
    await using browser = await engine.launch();
    // A time beyond its end opens a scenario at the end, and paused.
    const tab = await browser.open(`${pages.url}#scenario=many-groups&at=600000`);
    await drawLess(tab);
    await tab.shows('[data-testid=story]', 'Five servers share seven Raft groups');
    expect(await tab.texts('.server .name')).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
    expect(await tab.texts('.replica.leader')).toHaveLength(7);
    expect(await tab.texts('.replica.follower')).toHaveLength(14);
    expect(await tab.texts('[data-testid=verdict]')).toEqual(['Linearizable ✓']);

    await tab.click('header .tabs [aria-pressed=false]');
    await tab.shows(STANDING, 'any one of them may fail');
    await write(tab);
    await tab.shows('[data-testid=stored]', 'x = 1');
    await tab.reload();
    await drawLess(tab);
    await tab.shows(STANDING, 'Everything can be read and written');
    await tab.shows('[data-testid=stored]', 'x = 1');
    expect(await browser.errors()).toEqual([]);
  },
);
