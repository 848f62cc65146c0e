const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** A number of bytes for people, such as `3.4 MiB`. */
export function byteSize(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1_024 && unit < UNITS.length - 1) {
    value /= 1_024;
    unit++;
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${UNITS[unit]}`;
}

/** `group 1`, or `groups 1, 2, 3`. */
export function groupsText(groups: readonly number[]): string {
  return `group${groups.length === 1 ? '' : 's'} ${groups.join(', ')}`;
}

/** Ascending whole numbers in few words: `0-8`, `1 3-5`. */
export function numberRanges(numbers: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const number of numbers) {
    const last = ranges.at(-1);
    if (last !== undefined && last[1] + 1 === number) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges
    .map(([first, last]) =>
      first === last ? `${first}` : first + 1 === last ? `${first} ${last}` : `${first}-${last}`,
    )
    .join(' ');
}
