import { findChromium } from '@flotilla/fleet';
import type { Page } from 'playwright';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Player } from '../src/player/player.js';
import { CONTENTS, MANUAL } from '../src/scenarios/contents.js';
import { OpenBrowser } from './open-browser.js';

declare const flotilla: { readonly player: Player };

/**
 * These show cut links, learners, five servers and several groups. scenarios.slow.node.test.ts plays all scenarios
 * without a page.
 */
const SAMPLE = ['cut-off', 'growth', 'figure-8', 'many-groups'];
const SCENARIOS = CONTENTS.filter(({ id }) => process.env['FLOTILLA_FULL'] === '1' || SAMPLE.includes(id));

const LAPTOP = { width: 1280, height: 800 };
const PHONE = { width: 375, height: 667 };

/** The state of one server, as the page or the trace describes it. */
interface ServerState {
  readonly node: string;
  readonly role: string;
  readonly term: number;
  /** Entries that have a box, as `text term committed`. */
  readonly log: readonly string[];
}

/**
 * The state of the servers as their labels and the boxes of their logs show it, and as the simulator's trace has it.
 * Both are read in one call, because the page can be drawn again between two calls.
 */
function readServers(page: Page): Promise<Record<'shown' | 'traced', readonly ServerState[]>> {
  return page.evaluate(() => {
    const shown = [...document.querySelectorAll('.ring .node')].map((server): ServerState => {
      const [, node = '', role = '', term] = /^(\S+): ([^,]+)(?:, term (\d+))?$/.exec(server.ariaLabel ?? '') ?? [];
      const boxes = document.querySelectorAll(`[data-testid="log-${node}"] .box:not(.earlier)`);
      return { node, role, term: Number(term ?? 0), log: [...boxes].map((box) => box.textContent) };
    });
    const { record, timeMs, group } = flotilla.player;
    const state = record.stateAt(timeMs);
    const columns = new Set([...document.querySelectorAll('.logs thead th')].map((head) => Number(head.textContent)));
    const traced = [...state.nodes.values()].map(({ name, process, replicas }): ServerState => {
      const replica = replicas.get(group);
      const members = state.members.get(group);
      const learns = members?.learners.includes(name) === true && !members.voters.includes(name);
      const role =
        replica === undefined ? 'no copy' : learns ? 'learner' : replica.role.replace('pre-candidate', 'asks first');
      const words = { up: role, down: 'crashed', paused: 'paused' };
      const log = (replica?.log ?? [])
        .filter(({ index }) => columns.has(index))
        .map(
          ({ index, term, text }) => `${text}, term ${term}, ${index <= (replica?.commit ?? 0) ? '' : 'not '}committed`,
        );
      return { node: name, role: words[process], term: replica?.term ?? 0, log };
    });
    return { shown, traced };
  });
}

async function expectServersMatchTrace(page: Page): Promise<void> {
  const { shown, traced } = await readServers(page);
  expect(shown.length).toBeGreaterThan(0);
  expect(shown).toEqual(traced);
}

/** A panel sees a new width in one frame, and is drawn for it in the next (see `useWidth`). */
async function waitForLayout(page: Page): Promise<void> {
  await page.evaluate(async () => {
    for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  });
}

/** Waits until the sentence and the panel that it is about are both wholly visible. */
async function expectFocusOnScreen(page: Page): Promise<void> {
  await page.waitForFunction(() => {
    const [upper, lower] = [...document.querySelectorAll('.story-card, .in-focus')]
      .map((card) => card.getBoundingClientRect())
      .sort((a, b) => a.top - b.top);
    return upper && lower && upper.top >= 0 && upper.bottom <= lower.top && Math.floor(lower.bottom) <= innerHeight;
  });
}

/** Each replica is drawn in the row of its group and in the column of its server. */
async function expectGridMatchesTrace(page: Page): Promise<void> {
  const { drawn, traced } = await page.evaluate(() => {
    const { record, timeMs } = flotilla.player;
    return {
      drawn: [...document.querySelectorAll('.replica')].map((replica) => {
        const server = document.querySelector(`.server[transform="${replica.getAttribute('transform')}"] .name`);
        return `${server?.textContent} ${replica.parentElement?.dataset['testid']} ${replica.matches('.leader')}`;
      }),
      traced: [...record.stateAt(timeMs).nodes.values()].flatMap(({ name, process, replicas }) =>
        [...replicas].map(([group, { role }]) => `${name} group-${group} ${process === 'up' && role === 'leader'}`),
      ),
    };
  });
  expect(drawn.sort()).toEqual(traced.sort());
}

/** The labels of messages that cover another text of the ring. */
function overlappingLabels(page: Page): Promise<string[]> {
  return page.evaluate(() => {
    const texts = [...document.querySelectorAll('.ring text')];
    const overlap = (one: Element, other: Element): boolean => {
      const [a, b] = [one.getBoundingClientRect(), other.getBoundingClientRect()];
      return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    };
    return texts
      .filter((text) => text.matches('.dot text'))
      .flatMap((label) =>
        texts
          .filter((other) => other !== label && overlap(label, other))
          .map((other) => `${label.textContent} on ${other.textContent}`),
      );
  });
}

function slugOf(text: string): string {
  return text.toLowerCase().replaceAll(/\W+/g, '-');
}

function leader(page: Page): Promise<string> {
  return page.evaluate(() => document.querySelector('.ring .node.leader .name')?.textContent ?? '');
}

async function act(page: Page, node: string, label: string): Promise<void> {
  await page.getByTestId(`node-${node}`).click();
  await page.getByTestId('choice').getByRole('button', { name: label }).click();
}

/** Lets virtual time pass until something holds in the page. */
async function playUntil(page: Page, condition: () => boolean): Promise<void> {
  await page.getByLabel('Speed').selectOption({ label: '4 ×' });
  // A replay starts playing by itself when it is ready, and a click at that moment would pause it.
  await page.waitForFunction(() => !flotilla.player.isWaiting);
  if ((await page.getByTestId('play').textContent()) === 'Play') await page.getByTestId('play').click();
  await page.waitForFunction(condition);
  await page.getByTestId('play').click();
}

describe.skipIf(findChromium() === undefined)('simulated servers in a page', () => {
  let browser: OpenBrowser;

  beforeAll(async () => {
    browser = await OpenBrowser.launch();
  });

  afterEach(() => {
    expect(browser.errors.splice(0), 'errors of the page').toEqual([]);
  });

  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
  });

  test.each(SCENARIOS)('scenario $id: at each step the page matches the simulator’s trace', async ({ id, title }) => {
    const page = await browser.open('', { reducedMotion: 'reduce', viewport: LAPTOP });
    await page.getByRole('button', { name: title }).click();
    await page.waitForFunction((open) => {
      const { subject, isWaiting } = flotilla.player;
      return subject.kind === 'scenario' && subject.id === open && !isWaiting;
    }, id);
    const steps = await page.evaluate(() => flotilla.player.record.steps.map(({ says }) => says));
    for (const [at, says] of steps.entries()) {
      await page
        .getByTestId('step')
        .filter({ hasText: `${at + 1} of ${steps.length}` })
        .waitFor();
      expect(await page.getByTestId('story').textContent()).toContain(says);
      await expectFocusOnScreen(page);
      const hasGrid = await page.locator('.replica-grid').isVisible();
      if (hasGrid) {
        await expectGridMatchesTrace(page);
        await page.getByRole('button', { name: /^Group \d+$/ }).click();
      }
      await expectServersMatchTrace(page);
      expect(await overlappingLabels(page), `step ${at + 1}`).toEqual([]);
      if (hasGrid) await page.getByRole('button', { name: 'All groups' }).click();
      await waitForLayout(page);
      expect(
        await page.locator('.time-card').evaluate((card) => card.getBoundingClientRect().bottom + scrollY),
      ).toBeLessThanOrEqual(LAPTOP.height);
      if (at < steps.length - 1) await page.getByRole('button', { name: 'Next', exact: true }).click();
    }
    // Each scenario ends in free play.
    await page.getByTestId('choice').waitFor();
    await page.context().close();
  });

  test.each(['read', 'split'])('on a phone, what each sentence of %s is about is on the screen', async (id) => {
    const page = await browser.open(`#scenario=${id}`, { reducedMotion: 'reduce', viewport: PHONE });
    const next = page.getByRole('button', { name: 'Next', exact: true });
    await expectFocusOnScreen(page);
    do {
      await next.click();
      await expectFocusOnScreen(page);
    } while (await next.isEnabled());
    await page.context().close();
  });

  test('a scenario plays automatically', async () => {
    const page = await browser.open();
    await page.getByLabel('Speed').selectOption({ label: '4 ×' });
    await page.getByTestId('step').filter({ hasText: '4 of' }).waitFor();
    expect((await readServers(page)).traced).toHaveLength(3);
    await page.context().close();
  });

  test('the prerecorded opening equals the run that the page simulates', async () => {
    const page = await browser.open('', { reducedMotion: 'reduce' });
    await page.getByTestId('step').waitFor();
    // The simulator may have replaced the recording already, so the scenario is opened again.
    const { recorded, simulated } = await page.evaluate(async () => {
      const { player } = flotilla;
      const events = (): string => JSON.stringify([player.record.flights, player.record.steps]);
      if (player.subject.kind !== 'scenario') throw new Error('the page opened no scenario');
      player.openScenario(player.subject.id);
      if (player.isWaiting) throw new Error('the first scenario has no recording');
      const [recording, before] = [player.record, events()];
      while (player.record === recording) await new Promise(requestAnimationFrame);
      return { recorded: before, simulated: events() };
    });
    expect(simulated).toBe(recorded);
    await page.context().close();
  });

  test('a visitor crashes the leader, writes, and shares the moment', async () => {
    const page = await browser.open();
    await page.getByRole('button', { name: 'A group of three' }).click();
    await page.waitForFunction(() => flotilla.player.subject.kind === 'plan' && !flotilla.player.isWaiting);
    const old = await leader(page);
    await act(page, old, 'Crash it');
    await page.locator(`[data-testid=node-${old}].crashed`).waitFor();
    await playUntil(page, () => document.querySelector('.ring .node.leader') !== null);
    expect(await leader(page)).not.toBe(old);
    await page.getByRole('button', { name: 'Write', exact: true }).click();
    await playUntil(page, () => document.querySelector('.calls li')?.textContent.includes('done in') === true);
    expect(await page.getByTestId('verdict').textContent()).toContain('Linearizable ✓');
    await expectServersMatchTrace(page);

    await page.getByTestId('share').click();
    const { shown } = await readServers(page);
    const shared = await browser.open(new URL(page.url()).hash);
    await shared.waitForFunction(() => flotilla.player.subject.kind === 'plan' && !flotilla.player.isWaiting);
    await waitForLayout(shared);
    expect((await readServers(shared)).shown).toEqual(shown);
    await shared.context().close();

    for (const node of ['n1', 'n2', 'n3'].filter((name) => name !== old)) await act(page, node, 'Pause it');
    await page.getByText('Nothing can be written').first().waitFor();
    await page.context().close();
  });

  test('links are cut and mended by keyboard alone', async () => {
    const page = await browser.open('', { reducedMotion: 'reduce' });
    await page.getByTestId('link-n1-n2').focus();
    await page.keyboard.press('Enter');
    await page.getByTestId('choice').getByRole('button', { name: 'Cut it' }).focus();
    await page.keyboard.press('Enter');
    await page.locator('[data-testid=link-n1-n2].cut').waitFor();
    await page.getByTestId('choice').getByRole('button', { name: 'Mend it' }).press('Enter');
    await page.locator('[data-testid=link-n1-n2].whole').waitFor();
    await page.context().close();
  });

  test('each scenario links to the section of the manual that states its rule', async () => {
    const page = await browser.open('', { reducedMotion: 'reduce' });
    for (const { rule, page: address } of CONTENTS) {
      const url = new URL(MANUAL + address, page.url());
      const sections = (await (await fetch(url)).text()).split('<h2 id="');
      const section = sections.find((html) => html.startsWith(`${url.hash.slice(1)}"`)) ?? '';
      expect(slugOf(section), address).toContain(slugOf(rule));
    }
    await page.getByRole('link', { name: 'Rule: election safety' }).click();
    await page.getByText('election-safety').first().waitFor();
    await page.context().close();
  });

  test('an invalid link opens the first scenario', async () => {
    const page = await browser.open('#run=%5B1%2C2&at=-7');
    await page.getByTestId('step').waitFor();
    expect((await readServers(page)).shown).toHaveLength(3);
    await page.context().close();
  });
});
