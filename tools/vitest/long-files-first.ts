import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Tests that take far longer than the size of their files suggests. */
const LONG = [
  /\/e2e\/(certificates|tabs|memory|engines|lock-command|playground|simulation|nemesis|growth|growing-documented|kubernetes|upgrade|mixed-transports|typed-cluster)\.test\.ts$/,
  /\/(hunt|engines|(database|deploy|machine)-subject|conformance|lossy-conformance|slow-link-run)\.slow\./,
];

/**
 * Without the durations of an earlier run, Vitest starts the largest files first. A short file with a long test would
 * start last, and run alone at the end. So would a project of one file.
 */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const byProject = Map.groupBy(await super.sort(files), ({ project }) => project);
    const isLong = ({ moduleId }: TestSpecification): number => Number(LONG.some((pattern) => pattern.test(moduleId)));
    const projects = [...byProject.values()].toSorted((one, other) => one.length - other.length);
    return projects.flatMap((own) => own.toSorted((one, other) => isLong(other) - isLong(one)));
  }
}
