import { findChromium } from '@flotilla/fleet';
import type { Page } from 'playwright';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Player } from '../src/player/player.js';
import { OpenBrowser } from './open-browser.js';

declare const flotilla: { readonly player: Player };

/** WCAG 2.2, success criterion 1.4.3. */
const CONTRAST_MIN = 4.5;
const TERM_COLOURS = 6;

/** Finds texts whose contrast is too low, also against the background colours of the terms. */
function faintTexts(page: Page): Promise<readonly string[]> {
  return page.evaluate(
    ([least, colours]) => {
      const canvas = new OffscreenCanvas(1, 1).getContext('2d', { willReadFrequently: true });
      if (canvas === null) throw new Error('no canvas');
      const rgba = (colour: string): readonly number[] => {
        canvas.clearRect(0, 0, 1, 1);
        canvas.fillStyle = colour;
        canvas.fillRect(0, 0, 1, 1);
        return [...canvas.getImageData(0, 0, 1, 1).data];
      };
      const luminance = (colour: string): number => {
        const [red = 0, green = 0, blue = 0] = rgba(colour).map((part) => {
          const value = part / 255;
          return value <= 0.040_45 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
        });
        return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
      };
      const contrast = (one: string, other: string): number => {
        const [dark = 0, light = 0] = [luminance(one), luminance(other)].sort((a, b) => a - b);
        return (light + 0.05) / (dark + 0.05);
      };
      const behind = (element: Element): string => {
        for (let at: Element | null = element; at !== null; at = at.parentElement) {
          const { backgroundColor } = getComputedStyle(at);
          if (rgba(backgroundColor)[3] === 255) return backgroundColor;
        }
        return 'white';
      };
      const found: string[] = [];
      const judge = (what: string, ink: string, paper: string): void => {
        const value = contrast(ink, paper);
        if (value < least) found.push(`${what}: ${value.toFixed(2)}`);
      };
      for (const element of document.querySelectorAll('body *:not(svg *, script, style, option)')) {
        const hasText = [...element.childNodes].some(
          (node) => node.nodeType === Node.TEXT_NODE && node.nodeValue?.trim() !== '',
        );
        if (hasText && !element.matches(':disabled')) {
          judge(element.textContent, getComputedStyle(element).color, behind(element));
        }
      }
      const probe = document.body.appendChild(document.createElement('p'));
      for (let term = 0; term < colours; term++) {
        probe.className = `term${term}`;
        const read = (colour: string): string => {
          probe.style.color = colour;
          return getComputedStyle(probe).color;
        };
        judge(`text on term ${term}`, read('var(--on-term)'), read('var(--term)'));
        judge(`text in the colour of term ${term}`, read('var(--term)'), read('var(--card)'));
      }
      probe.remove();
      return found;
    },
    [CONTRAST_MIN, TERM_COLOURS] as const,
  );
}

describe.skipIf(findChromium() === undefined)('accessibility of the page', () => {
  let browser: OpenBrowser;
  let page: Page;

  beforeAll(async () => {
    browser = await OpenBrowser.launch();
  });

  beforeEach(async () => {
    // A crashed server, a cut link, and entries that are not committed.
    page = await browser.open('#scenario=cut-off&at=415', { reducedMotion: 'reduce' });
    await page.waitForFunction(() => !flotilla.player.isWaiting);
    await page.getByTestId('node-n2').click();
    await page.getByTestId('choice').getByRole('button', { name: 'Crash it' }).click();
    await page.locator('[data-testid=node-n2].crashed').waitFor();
  });

  afterEach(async () => {
    await page?.context().close();
  });

  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
  });

  test.each(['light', 'dark'] as const)('texts have enough contrast: %s', async (colorScheme) => {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    expect(await faintTexts(page)).toEqual([]);
  });

  test.each([1280, 768, 390])('nothing overflows at %i px', async (width) => {
    await page.setViewportSize({ width, height: 800 });
    const fits = (): boolean => document.documentElement.scrollWidth === innerWidth;
    await page.waitForFunction(fits);
    await page.getByRole('button', { name: 'Live cluster' }).click();
    await page.locator('.ring .node').first().waitFor();
    await page.waitForFunction(fits);
  });

  test('every control has a name and can be reached by keyboard', async () => {
    const nameless = await page.evaluate(() =>
      [...document.querySelectorAll('button, input, select, [role=button]')]
        .filter((element) => {
          const label =
            element.getAttribute('aria-label') ?? element.closest('label')?.textContent ?? element.textContent;
          return label.trim() === '' || (element as HTMLElement).tabIndex < 0;
        })
        .map((element) => element.outerHTML),
    );
    expect(nameless).toEqual([]);
  });
});
