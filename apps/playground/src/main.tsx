import { render } from 'preact';
import { OPENING } from './player/opening.js';
import { Player } from './player/player.js';
import { readAddress } from './player/share-link.js';
import { App } from './view/app.js';

const root = document.querySelector('#app');
if (root === null) throw new Error('the page has no element #app');

const worker = new Worker(new URL('./simulated/run-worker.ts', import.meta.url), {
  type: 'module',
  name: 'simulation',
});
const player = new Player(worker, {
  opening: OPENING,
  isStill: matchMedia('(prefers-reduced-motion: reduce)').matches,
});

function open(): void {
  const address = readAddress(location.hash);
  if (address.kind === 'plan') player.openPlan(address.plan, address.atMs, false);
  else if (address.kind === 'scenario') player.openScenario(address.id, address.atMs);
  else player.openScenario('election');
}

open();
addEventListener('hashchange', open);
// For the console of the browser: `flotilla.player.record` has everything that happened, and `flotilla.live` is the
// live cluster.
Object.assign(globalThis, { flotilla: { player } });
render(<App player={player} beginsLive={readAddress(location.hash).kind === 'live'} />, root);
