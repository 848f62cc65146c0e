/** Tests that CI may skip. */
interface AllowedSkip {
  /** The path of the test file, from the root of the repository. */
  readonly file: string;
  /** A part of the full title. */
  readonly title: string;
  readonly reason: string;
}

/** Any other skipped test fails CI: a check must not pass because its tool or its data is missing. */
const ALLOWED_SKIPS: readonly AllowedSkip[] = [
  {
    file: 'packages/2-multi-raft/storage-node/src/full-disk.slow.test.ts',
    title: 'btrfs',
    reason: 'The kernel may lack btrfs or loop devices, and CI cannot install those.',
  },
];

/**
 * Whether CI may skip a test. FLOTILLA_ALLOWED_SKIPS adds the skips of one kind of computer: each line is a file, which
 * may be followed by ` > ` and a part of a title.
 */
export function isAllowedSkip(path: string, fullTitle: string): boolean {
  const ofComputer = (process.env['FLOTILLA_ALLOWED_SKIPS'] ?? '').split('\n').map((line) => {
    const [file, ...titles] = line.trim().split(' > ');
    return { file, title: titles.join(' > ') };
  });
  return [...ALLOWED_SKIPS, ...ofComputer].some(({ file, title }) => file === path && fullTitle.includes(title));
}
