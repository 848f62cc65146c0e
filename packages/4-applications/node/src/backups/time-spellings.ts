// Rewrites the ways in which programs and people spell a time into one order: the day, the time of day, the zone.

const MONTHS = 'january february march april may june july august september october november december'.split(' ');
const WEEKDAYS = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ');
const CLOCK = /\d\d?(?::\d\d(?::\d\d(?:\.\d+)?)?(?: ?[ap]m)?| ?[ap]m)/.source;
const ORDINAL = /(?<day>\d\d?)(?:st|nd|rd|th|\.)?/.source;
const MONTH = /(?<month>[a-z]{3,9})\.?/.source;

/** Each form has a year and a day, and a month by name or by number. The rest is the time of day and the zone. */
const DAY_FORMS: readonly RegExp[] = [
  // 2027/01/03 14:04
  /^(?<year>\d{4})([/.])(?<month>\d\d?)\2(?<day>\d\d?)(?<rest>,? .*)?$/,
  // 3 Jan 2027 14:04:05 GMT, as in HTTP and mail
  new RegExp(`^${ORDINAL}[ -]${MONTH},?[ -](?<year>\\d{4})(?<rest>,? .*)?$`, 'i'),
  // 03-Jan-27 14:04:05 GMT, the older form of HTTP
  /^(?<day>\d\d)-(?<month>[a-z]{3})-(?<year>\d\d)(?<rest> \d\d:\d\d:\d\d GMT)$/i,
  // Jan 3, 2027 2:04 PM
  new RegExp(`^${MONTH} ${ORDINAL},? (?<year>\\d{4})(?<rest>,? .*)?$`, 'i'),
  // Jan 3 14:04:05 UTC 2027 and 3 Jan 14:04:05 UTC 2027, as `date` prints them
  new RegExp(`^${MONTH} ${ORDINAL}(?<rest> ${CLOCK}.*) (?<year>\\d{4})$`, 'i'),
  new RegExp(`^${ORDINAL} ${MONTH}(?<rest> ${CLOCK}.*) (?<year>\\d{4})$`, 'i'),
];
/** 14:05 yesterday, and 14:05 UTC on 3 Jan 2027 */
const CLOCK_FIRST = new RegExp(
  `^(?<clock>${CLOCK})(?<zone> ?[a-z+-]\\S*)??,? (?:on )?(?<day>(?:today|yesterday|\\d|[a-z]{3,9}\\.? \\d).*)$`,
  'i',
);
/** 20270103T140405678Z, as in the names of objects */
const COMPACT = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})?Z$/i;

/** A text with single spaces, as `YEAR-MONTH-DAY CLOCK ZONE`. Undefined if its weekday does not fit its day. */
export function inStandardOrder(given: string): string | undefined {
  // Our commands and JavaScript repeat the time or its zone in brackets.
  const text = given.replace(/(?<=\dZ|[+-]\d\d:?\d\d) \([^()]*\)$/i, '').replace(COMPACT, (...parts: string[]) => {
    const [, year, month, day, hour, minute, second, ms = '0'] = parts;
    return `${year}-${month}-${day}T${hour}:${minute}:${second}.${ms}Z`;
  });
  const { clock, zone = '', day } = CLOCK_FIRST.exec(text)?.groups ?? {};
  if (clock === undefined || day === undefined) return withNumericDay(text);
  return withNumericDay(day)?.replace(/^\S+/, (first) => `${first} ${clock}${zone}`);
}

function withNumericDay(text: string): string | undefined {
  const [, firstWord = '', afterWord = ''] = /^([a-z]{3,9}),? (.*)$/i.exec(text) ?? [];
  const weekday = placeOf(firstWord, WEEKDAYS);
  for (const form of DAY_FORMS) {
    const { year, month = '', day = '', rest = '' } = form.exec(weekday < 0 ? text : afterWord)?.groups ?? {};
    const monthNumber = /^\d/.test(month) ? Number(month) : placeOf(month, MONTHS) + 1;
    if (year === undefined || monthNumber === 0) continue;
    const date = `${year.padStart(4, '20')}-${String(monthNumber).padStart(2, '0')}-${day.padStart(2, '0')}`;
    return weekday < 0 || new Date(date).getUTCDay() === weekday ? date + rest : undefined;
  }
  return text;
}

/** The place of the name that begins with a word of at least three letters, or -1. */
function placeOf(word: string, names: readonly string[]): number {
  return word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word.toLowerCase()));
}
