import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import { inStandardOrder } from './time-spellings.js';
import { DAY_MS, isTimeZone, localZone, momentsAt, wallClockAt } from './time-zones.js';
import { offsetOfAbbreviation } from './zone-abbreviations.js';

/** A time that a person has given. */
export interface TypedTime {
  /** In ms since 1970. */
  readonly ms: number;
  /** The local time zone, if the text needed a zone and named none. */
  readonly assumedZone?: string | undefined;
  /** Whether a time of day was read as yesterday in UTC, although it has come today in a zone further east. */
  readonly mayMeanToday?: boolean;
}

const CHARACTERS_MAX = 100;
const MS_MAX = Date.UTC(10_000, 0) - 1;
/** No zone is further ahead of UTC. */
const OFFSET_MS_MAX = 14 * 3_600_000;
const EXAMPLES =
  'Write it as 2027-01-03T14:04Z, "2027-01-03 14:04 Europe/Berlin", "yesterday 14:04" or "10 minutes ago"';

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
];
const AMOUNT = /(\d+(?:\.\d+)?|an?(?= )) ?([a-z]+) ?/g;
const DAY = /(?<day>\d{4}-\d\d-\d\d|today|yesterday)/.source;
const CLOCK = /(?<hour>\d\d?)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?<fraction>\.\d{1,9})?)?)? ?(?<half>[ap]m\b)?/
  .source;
const OFFSET = /^(?:utc|gmt)? ?([+-])(\d\d?)(?::?([0-5]\d))?$/i;
const DAY_AND_CLOCK = new RegExp(`^(?:${DAY}(?:t(?=\\d)|,? (?:at )?|$))?(?:${CLOCK})? ?(?<zone>[a-z+-].*)?$`, 'i');

type Fields = Readonly<Record<string, string | undefined>>;

/**
 * Reads a time. A time of day alone is the last such time, and a day alone is its first moment. In the hour that the
 * end of daylight saving repeats, the earlier moment counts.
 *
 * @param zone The zone for a text that names none. Default: the zone of this computer
 * @throws {FlotillaError} InvalidArgument for a time that is ambiguous or does not exist
 */
export function parseTime(given: unknown, nowMs: number, zone: string | undefined = localZone()): TypedTime {
  const time = typeof given === 'string' ? parseText(given, nowMs, zone) : { ms: msOf(given) };
  if (time.ms >= 0 && time.ms <= MS_MAX) return { ...time, ms: Math.floor(time.ms) };
  throw refusal(given, 'must be a Date, ms since 1970 or a text, within the years 1970 to 9999');
}

function msOf(given: unknown): number {
  if (typeof given === 'number') return given;
  return Object.prototype.toString.call(given) === '[object Date]' ? Number(given) : Number.NaN;
}

function parseText(given: string, nowMs: number, local: string | undefined): TypedTime {
  if (given.length > CHARACTERS_MAX) throw refusal(given, `has more than ${CHARACTERS_MAX} characters`);
  const text = given
    .trim()
    .replaceAll(/\s+/g, ' ')
    .replace(/(?<=\S)[.,;]$/, '');
  if (/^now$/i.test(text)) return { ms: nowMs };
  if (/. ago$/i.test(text)) return { ms: nowMs - durationOf(text) };
  if (/^(@\d{1,10}|\d{9,10})(\.\d+)?$/.test(text)) return { ms: Math.round(Number(text.replace('@', '')) * 1e6) / 1e3 };
  if (/^\d{13}$/.test(text)) return { ms: Number(text) };
  if (/^\d\d?([./-])\d\d?\1\d/.test(text))
    throw refusal(given, 'may have the day or the month first. Write YEAR-MONTH-DAY');
  const standard = inStandardOrder(text);
  if (standard === undefined) throw refusal(given, 'names a weekday that is not that of its day');
  const fields: Fields = DAY_AND_CLOCK.exec(standard)?.groups ?? {};
  if (fields['day'] === undefined && fields['hour'] === undefined) throw refusal(given, `is not a time. ${EXAMPLES}`);
  if (fields['zone'] !== undefined) return { ms: momentOf(text, fields, zoneOf(text, fields['zone'], local), nowMs) };
  if (local === undefined)
    throw refusal(given, 'needs a zone, such as UTC, since the zone of this computer is unknown');
  const ms = momentOf(text, fields, local, nowMs);
  // Servers run in UTC, and their operators do not. East of UTC, a time of a few minutes ago would mean yesterday.
  const isYesterday = fields['day'] === undefined && ms < nowMs - (nowMs % DAY_MS);
  const mayMeanToday = local === 'UTC' && isYesterday && ms + DAY_MS <= nowMs + OFFSET_MS_MAX;
  return { ms, assumedZone: local, ...(mayMeanToday && { mayMeanToday }) };
}

function durationOf(text: string): number {
  if (/^[\d.]+ ?M(?![a-zA-Z])/.test(text)) throw refusal(text, 'may count months or minutes. Write minutes or days');
  let ms = 0;
  const amounts = text.toLowerCase().slice(0, -' ago'.length);
  const rest = amounts.replaceAll(AMOUNT, (_, count: string, word: string) => {
    ms += (count.startsWith('a') ? 1 : Number(count)) * (UNITS.find(([unit]) => unit.test(word))?.[1] ?? Number.NaN);
    return '';
  });
  if (rest === '' && !Number.isNaN(ms)) return ms;
  throw refusal(text, 'must count seconds, minutes, hours, days or weeks, as "10 minutes ago" does');
}

/** The name of a zone, or a fixed offset in ms. */
function zoneOf(text: string, name: string, local: string | undefined): string | number {
  if (/^(z|utc|gmt)$/i.test(name)) return 0;
  const [, sign, hours, minutes = 0] = OFFSET.exec(name) ?? [];
  if (Number(hours) <= 14) return Number(`${sign}1`) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  if (name.includes('/') && isTimeZone(name)) return name;
  const offsetMs = offsetOfAbbreviation(name, local);
  if (offsetMs !== undefined) return offsetMs;
  throw refusal(text, 'must end with UTC, an offset such as +01:00, a zone such as Europe/Berlin, or no zone');
}

function momentOf(text: string, fields: Fields, zone: string | number, nowMs: number): number {
  const day = fields['day']?.toLowerCase();
  const today = Math.floor(wallClockAt(nowMs, zone) / DAY_MS) * DAY_MS;
  const clockMs = clockOf(text, fields);
  const first = (wallMs: number): number => {
    // Some zones skip midnight, so that the day begins an hour later.
    const [ms] = [
      ...momentsAt(wallMs + (clockMs ?? 0), zone),
      ...(clockMs === undefined ? momentsAt(wallMs + 3_600_000, zone) : []),
    ];
    if (ms === undefined) throw refusal(text, `does not exist in ${zone}, because the clocks were put forward`);
    return ms;
  };
  if (day === 'today') return first(today);
  if (day === 'yesterday') return first(today - DAY_MS);
  if (day === undefined) {
    const isPast = (momentsAt(today + (clockMs ?? 0), zone)[0] ?? Infinity) <= nowMs;
    return first(isPast || today + (clockMs ?? 0) <= wallClockAt(nowMs, zone) ? today : today - DAY_MS);
  }
  const midnight = new Date(`${day}T00:00Z`);
  if (midnight.toJSON()?.startsWith(day) !== true) throw refusal(text, 'names a day that does not exist');
  return first(midnight.getTime());
}

/** The time of day in ms, or undefined for a day alone. */
function clockOf(text: string, { hour, minute, second = '0', fraction = '.', half }: Fields): number | undefined {
  if (hour === undefined) return undefined;
  if (minute === undefined && half === undefined) throw refusal(text, `is not a time. ${EXAMPLES}`);
  const [hours, minutes, seconds] = [Number(hour), Number(minute ?? 0), Number(second)];
  if ((half === undefined ? hours > 23 : hours < 1 || hours > 12) || minutes > 59 || seconds > 59) {
    throw refusal(text, 'names a time of day that does not exist');
  }
  const ofDay = half === undefined ? hours : (hours % 12) + (half.toLowerCase() === 'pm' ? 12 : 0);
  return ((ofDay * 60 + minutes) * 60 + seconds) * 1000 + Number(fraction.slice(1, 4).padEnd(3, '0'));
}

function refusal(given: unknown, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('at', `the time ${shown(given)} ${reason}`);
}
