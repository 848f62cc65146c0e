/** Tests that CI may skip. */
export interface AllowedSkip {
  /** The path of the test file, from the root of the repository. */
  readonly file: string;
  /** A part of the full title. */
  readonly title: string;
  readonly reason: string;
}

/** Any other skipped test fails CI: a check must not pass because its tool or its data is missing. */
export const ALLOWED_SKIPS: readonly AllowedSkip[] = [];
