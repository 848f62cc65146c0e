import { connect } from 'flotilla/client';
import type { Hall } from './hall.ts';

const login = async (): Promise<{ subject: string; token: string; servers: string[]; now: number }> =>
  (await fetch(`/login${location.search}`)).json();
const show = (selector: string, text: string): void => document.querySelector(selector)?.replaceChildren(text);
const say = (text: string): void => show('output', text);
addEventListener('error', ({ message }) => show('#link', message));
const SEATS = ['A', 'B', 'C'].flatMap((row) => [1, 2, 3, 4, 5, 6, 7, 8].map((number) => `${row}${number}`));
const buttons = SEATS.map((seat) => Object.assign(document.createElement('button'), { id: seat, textContent: seat }));
document.querySelector('main')?.append(...buttons);

const { subject, servers, now } = await login();
const behindMs = now - Date.now(); // The guest's clock may be wrong.
const halls = (await connect(servers, { token: async () => (await login()).token })).machine<Hall>('hall');
const day = new URLSearchParams(location.search).get('day') ?? 'friday';
const [{ hold, buy }, hall] = [halls.of(day), halls.follow(day, { query: 'view' })];
show('h1', `${day} at the Harbour Hall`);
for (const link of document.querySelectorAll('nav a'))
  link.setAttribute('href', `?${new URLSearchParams({ guest: subject, day: link.id })}`);

halls
  .find('byGuest', { equals: subject, query: 'mine' })
  .follow()
  .subscribe(({ value, error }) => {
    const bookings = value?.items.map(({ key, result }) => `${String(key)} ${result.join(' ')}`);
    show('#mine', error?.message ?? (bookings?.join(', ') || (value ? 'none yet' : '')));
  });

function drawSeats(): void {
  const seats = hall.getSnapshot().value;
  for (const button of seats ? buttons : []) {
    const booking = seats?.get(button.id) ?? 'free';
    const isMine = typeof booking === 'object';
    const { until, receipt } = isMine ? booking : {};
    button.title = isMine ? (receipt ? 'sold to you' : until ? 'held by you' : 'held while you pay') : booking;
    button.dataset['left'] = until ? `${Math.max(0, Math.ceil((until - behindMs - Date.now()) / 1_000))} s` : '';
    const choose = () => (isMine ? buy : hold)(button.id).catch((error: Error) => say(error.message));
    // The second click of a double click would buy the seat.
    button.onclick = ({ detail }) => detail < 2 && (say(''), choose());
  }
}
setInterval(drawSeats, 250);
hall.subscribe(({ connected, error, heardAtMs }) => {
  document.body.classList.toggle('live', connected);
  const offline = heardAtMs ? `Connection lost at ${new Date(heardAtMs).toLocaleTimeString()}` : 'Connecting…';
  show('#link', connected ? `Live for ${subject}` : (error?.message ?? offline));
  drawSeats();
});
