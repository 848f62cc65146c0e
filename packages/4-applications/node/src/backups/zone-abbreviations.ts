/** The abbreviations that `date` prints and that have one meaning, with their offsets in hours. */
const OFFSETS: Readonly<Record<string, number>> = {
  WET: 0,
  WEST: 1,
  BST: 1,
  CET: 1,
  CEST: 2,
  EET: 2,
  EEST: 3,
  MSK: 3,
  WAT: 1,
  CAT: 2,
  SAST: 2,
  EAT: 3,
  PKT: 5,
  WIB: 7,
  WITA: 8,
  WIT: 9,
  HKT: 8,
  JST: 9,
  KST: 9,
  AWST: 8,
  ACST: 9.5,
  ACDT: 10.5,
  AEST: 10,
  AEDT: 11,
  NZST: 12,
  NZDT: 13,
  NST: -3.5,
  NDT: -2.5,
  ADT: -3,
  EST: -5,
  EDT: -4,
  MST: -7,
  MDT: -6,
  PDT: -7,
  AKST: -9,
  AKDT: -8,
  HST: -10,
};

const AMERICAS = /^(America\/(?!Havana)|Atlantic\/Bermuda)/;

/** The abbreviations with several meanings. The zone of this computer must be one that uses them. */
const BY_ZONE: readonly (readonly [abbreviation: string, zones: RegExp, hours: number])[] = [
  ['IST', /^Asia\/(Kolkata|Calcutta)$/, 5.5],
  ['IST', /^Asia\/Jerusalem$/, 2],
  ['IDT', /^Asia\/Jerusalem$/, 3],
  ['IST', /^Europe\/Dublin$/, 1],
  ['CST', /^Asia\/(Shanghai|Taipei|Macau)$/, 8],
  ['CST', /^America\/Havana$/, -5],
  ['CDT', /^America\/Havana$/, -4],
  ['PST', /^Asia\/Manila$/, 8],
  ['CST', AMERICAS, -6],
  ['CDT', AMERICAS, -5],
  ['PST', AMERICAS, -8],
  ['AST', AMERICAS, -4],
];

/** The offset in ms, or undefined if the abbreviation is unknown or ambiguous. */
export function offsetOfAbbreviation(text: string, localZone: string | undefined): number | undefined {
  const name = text.toUpperCase();
  const hours = OFFSETS[name] ?? BY_ZONE.find(([each, zones]) => each === name && zones.test(localZone ?? ''))?.[2];
  return hours === undefined ? undefined : hours * 3_600_000;
}
