import type { ClusterNode, ReadinessCheck } from '@flotilla/cluster';
import { invariant } from '@flotilla/errors';
import type { KvGroups } from '@flotilla/kv';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import type { Runtime } from '@flotilla/runtime';
import type { CallingMember } from '../caller/member-caller.js';
import { isDatabase } from '../databases/database.js';
import type { AnyMachine } from '../machine-types.js';
import type { MachinesByName } from '../named-machines.js';
import type { ClientSource } from './deploy-member.js';
import { MemberDeploys } from './member-deploys.js';
import { type CodeFiles, codeInProcess, type ProgramPart, releasesOfProgram } from './program-release.js';
import { readinessOf, reportOfDeploys } from './release-report.js';
import type { Release } from './release.js';

/** What a member knows about its program, besides its machines. */
export interface ProgramOptions {
  /** For the check of its release. Without it, all members must have the same one. */
  readonly client?: ClientSource | undefined;
  /** The option `release`. */
  readonly name?: string | undefined;
  /** By machine. One that is missing here gets `codeInProcess`. */
  readonly code?: ReadonlyMap<string, CodeFiles> | undefined;
}

/** The release of one member's program, from before its start. */
export class ProgramDeploys {
  /** Undefined until the endpoint starts. */
  started: MemberDeploys | undefined;
  /** By database: gives the release of its SQL, which is final once the endpoint starts. */
  readonly databases: Map<string, () => Release> = new Map();
  readonly #groups: KvGroups;
  readonly #machines: MachinesByName;
  readonly #options: ProgramOptions;
  readonly #accepted = Promise.withResolvers<void>();

  constructor(groups: KvGroups, machines: MachinesByName, options: ProgramOptions) {
    this.#groups = groups;
    this.#machines = machines;
    this.#options = options;
    // The readiness also reports a refusal, so it must not become an unhandled rejection here.
    this.#accepted.promise.catch(() => undefined);
  }

  /** Resolves once the release has passed its check. Rejects with InvalidConfig, or with Shutdown. */
  get accepted(): Promise<void> {
    return this.#accepted.promise;
  }

  /** Idempotent. */
  start(node: ClusterNode, runtime: Runtime): MemberDeploys {
    if (this.started !== undefined) return this.started;
    const releases = releasesOfProgram(this.#parts(), this.#options.name);
    this.started = new MemberDeploys({ node, runtime, groups: this.#groups, machines: this.#machines, releases });
    this.#accepted.resolve(this.started.check(this.#options.client));
    return this.started;
  }

  #parts(): Map<string, ProgramPart> {
    const codeOf = (name: string, machine: AnyMachine | undefined): CodeFiles =>
      this.#options.code?.get(name) ?? (machine ? codeInProcess(machine) : { files: [], unseen: undefined });
    const typed = [...this.#machines].filter(([, machine]) => !isDatabase(machine));
    return new Map<string, ProgramPart>([
      ...typed.map(([name, machine]) => [name, { code: codeOf(name, machine), machine }] as const),
      ...[...this.databases].map(
        ([name, sqlOf]) => [name, { code: codeOf(name, this.#machines.get(name)), sql: sqlOf() }] as const,
      ),
    ]);
  }

  /** This member as the caller of one of its machines. It must have started. */
  callerOf(machine: string): Required<CallingMember> {
    const [deploys, node] = [this.started?.byMachine.get(machine), this.started?.member.node];
    invariant(deploys !== undefined && node !== undefined, 'only a running member calls its machines');
    return {
      node: () => node.nodeId,
      release: () => deploys.own.id,
      isKnown: () => deploys.announcedState.kind === 'accepted',
    };
  }

  /** Whether the release has passed its check, and is neither held nor withdrawn. */
  readiness(): ReadinessCheck {
    return readinessOf(this.started);
  }

  report(): Pick<MachinesReport, 'typedMachines'> {
    const { started } = this;
    if (started === undefined || started.typed.size === 0) return {};
    const reports = [...started.typed.keys()].map(
      (name) => [name, reportOfDeploys(started, this.#groups.groups(), name)] as const,
    );
    return { typedMachines: Object.fromEntries(reports) };
  }
}
