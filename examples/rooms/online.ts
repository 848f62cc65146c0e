// Who is online. Each tab registers one key, and follows the keys of its room.
import type { FlotillaClient } from 'flotilla/client';

const UPDATE_EVERY_MS = 100;
const VALUE_BYTES_MAX = 1_024;

/** The user comes from the key, which only that user can write. The value is whatever their page has sent. */
export interface Tab {
  readonly user: string;
  readonly value: string;
  readonly isThisTab: boolean;
}

/** Calls `show` whenever the room's tabs change. Resolves to a function that sets this tab's value. */
export async function goOnline(
  client: FlotillaClient,
  { room, user }: { room: string; user: string },
  show: (tabs: Tab[]) => void,
): Promise<(value: string) => void> {
  // A tab uses the same key after a reload. A duplicated tab copies `sessionStorage`, but needs a key of its own, so
  // the id is stored only while the page reloads.
  const id = sessionStorage.getItem('tab') ?? crypto.randomUUID();
  sessionStorage.removeItem('tab');
  addEventListener('pagehide', () => sessionStorage.setItem('tab', id));
  addEventListener('pageshow', ({ persisted }) => persisted && location.reload());

  const prefix = `online/{${room}}/`;
  const ownKey = `${prefix}${user}/${id}`;
  const registration = await client.register(ownKey, '');
  addEventListener('pagehide', () => void registration.release());
  client.follow({ prefix }).subscribe(({ value: pairs = [], connected }) => {
    // A page without a connection cannot know who is online.
    const tabs = [...(connected ? pairs : [])].map(([key, { value }]) => ({
      user: key.split('/')[2] ?? '',
      value: value.length > VALUE_BYTES_MAX ? '' : new TextDecoder().decode(value),
      isThisTab: key === ownKey,
    }));
    show(tabs);
  });

  let newest = '';
  let timer: ReturnType<typeof setTimeout> | undefined;
  return (value) => {
    if (value === newest) return;
    newest = value;
    timer ??= setTimeout(() => {
      timer = undefined;
      registration.update(newest).catch(console.error);
    }, UPDATE_EVERY_MS);
  };
}
