/**
 * The vShards that leave when a group is halved, ascending. Both halves get about the same number of requests; vShards
 * without requests even out the sizes. The busiest vShard stays, because those that leave pause for a moment.
 *
 * @param requests Requests by vShard, in any unit
 */
export function leavingHalf(vshards: readonly number[], requests: readonly number[]): number[] {
  const loadOf = (vshard: number): number => requests[vshard] ?? 0;
  const staying = { load: 0, vshards: [] as number[] };
  const leaving = { load: 0, vshards: [] as number[] };
  for (const vshard of vshards.toSorted((a, b) => loadOf(b) - loadOf(a) || a - b)) {
    const load = loadOf(vshard);
    const leaves = load > 0 ? leaving.load < staying.load : leaving.vshards.length < staying.vshards.length;
    const half = leaves ? leaving : staying;
    half.load += load;
    half.vshards.push(vshard);
  }
  return leaving.vshards.sort((a, b) => a - b);
}
