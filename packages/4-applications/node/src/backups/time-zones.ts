// A wall clock time is what the clocks of a zone show, counted in ms as if that zone were UTC.

export const DAY_MS = 86_400_000;

export function isTimeZone(name: string): boolean {
  try {
    offsetAt(0, name);
    return true;
  } catch {
    return false;
  }
}

/** The zone of this computer. It is unknown if the variable TZ is not the name of a zone. */
export function localZone(): string | undefined {
  const name: string | undefined = new Intl.DateTimeFormat().resolvedOptions().timeZone;
  return name !== undefined && isTimeZone(name) ? name : undefined;
}

/** @param zone A name, or a fixed offset in ms */
export function wallClockAt(ms: number, zone: string | number): number {
  return ms + offsetAt(ms, zone);
}

/** The moments at which the clocks show a time, the earliest first: none in a skipped hour, two in a repeated hour. */
export function momentsAt(wallMs: number, zone: string | number): number[] {
  const candidates = new Set([wallMs - DAY_MS, wallMs + DAY_MS].map((near) => wallMs - offsetAt(near, zone)));
  return [...candidates].filter((ms) => wallClockAt(ms, zone) === wallMs).toSorted((a, b) => a - b);
}

/** Such as `2027-01-03 15:04:00.250 Europe/Berlin`. It has an offset where the zone would mean another moment. */
export function zonedText(ms: number, zone: string): string {
  const wallMs = wallClockAt(ms, zone);
  const minutes = (wallMs - ms) / 60_000;
  const offset = (minutes < 0 ? '-' : '+') + new Date(Math.abs(wallMs - ms)).toJSON().slice(11, 16);
  const isClear = zone.includes('/') && momentsAt(wallMs, zone).length === 1;
  return `${new Date(wallMs).toJSON().slice(0, -1).replace('T', ' ')} ${isClear ? zone : offset}`;
}

function offsetAt(ms: number, zone: string | number): number {
  if (typeof zone === 'number') return zone;
  const text = new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName: 'longOffset' }).format(ms);
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT([+-])(\d\d):(\d\d)(?::(\d\d))?/.exec(text) ?? [];
  return (sign === '-' ? -1000 : 1000) * ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds));
}
