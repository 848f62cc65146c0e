export { byteSize } from '@flotilla/node/internal';

/** `group 1`, or `groups 1, 2, 3`. */
export function groupsText(groups: readonly number[]): string {
  return `group${groups.length === 1 ? '' : 's'} ${groups.join(', ')}`;
}

/** `1 key`, or `2 keys`. */
export function keysText(count: number): string {
  return `${count} key${count === 1 ? '' : 's'}`;
}

/** `1 tenant`, or `2 tenants`. */
export function tenantsText(count: number): string {
  return `${count} tenant${count === 1 ? '' : 's'}`;
}
