/** Tests that CI may skip. */
export interface AllowedSkip {
  /** The path of the test file, from the root of the repository. */
  readonly file: string;
  /** A part of the full title. */
  readonly title: string;
  readonly reason: string;
}

/** Any other skipped test fails CI: a check must not pass because its tool or its data is missing. */
export const ALLOWED_SKIPS: readonly AllowedSkip[] = [
  {
    file: 'packages/storage-node/src/full-disk.slow.test.ts',
    title: 'btrfs',
    reason: 'The kernel may lack btrfs or loop devices, and CI cannot install those.',
  },
];
