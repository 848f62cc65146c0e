import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';

/** The names of the commands in each version of a member's machine. Version 1 is at index 0. */
export type Code = readonly (readonly string[])[];

const NOBODY: readonly number[] = [];

/**
 * Decides which code counts while the members differ, so that one with old or wrong code harms only itself. It is a
 * pure function of what this member knows.
 */
export class CodeChoice {
  /** The version in which commands run, unless their instance has a later one. */
  readonly version: number;
  /** The members that run a machine, this one included. */
  readonly members: ReadonlyMap<number, Code>;
  /** Whether this member has that version, and each command that most members have. */
  readonly isFit: boolean;
  /** All members of which that is true. */
  readonly fitMembers: readonly number[];
  readonly #self: number;
  /** The commands of that version that at least half of its members have. */
  readonly #callable: ReadonlySet<string>;

  /** @param storedVersion The highest version of any stored instance */
  constructor(self: number, members: ReadonlyMap<number, Code>, storedVersion: number) {
    this.#self = self;
    this.members = members;
    const own = members.get(self) as Code;
    const codes = [...members.values()];
    // A new version begins when all have it, and is given up only when all have gone back.
    const sharedByAll = Math.min(...codes.filter((code) => isRelated(own, code)).map(newestVersionOf));
    const newest = Math.max(...codes.map(newestVersionOf));
    this.version = Math.max(sharedByAll, Math.min(storedVersion, newest));
    const lists = codes.map((code) => commandsIn(code, this.version)).filter((list) => list !== undefined);
    const names = [...new Set(lists.flat())];
    const shareOf = (name: string): number => lists.filter((list) => list.includes(name)).length / lists.length;
    this.#callable = new Set(names.filter((name) => shareOf(name) >= 0.5));
    const common = names.filter((name) => shareOf(name) > 0.5);
    this.fitMembers = [...members]
      .filter(([node, code]) => newestVersionOf(code) >= this.version && common.every((name) => this.#has(node, name)))
      .map(([node]) => node);
    this.isFit = this.fitMembers.includes(self);
  }

  #has(node: number, name: string): boolean {
    return commandsIn(this.members.get(node) ?? [], this.version)?.includes(name) === true;
  }

  /** The members that should run a command in place of this one. */
  betterMembers(name: string): readonly number[] {
    return this.isCommand(name) ? this.betterMembersForTimer(name) : NOBODY;
  }

  /** The same for a timer. That is accepted already, so it is enough that one member has its command. */
  betterMembersForTimer(name: string): readonly number[] {
    return this.isFit && this.#has(this.#self, name) ? NOBODY : this.fitMembers.filter((node) => this.#has(node, name));
  }

  isCommand(name: string): boolean {
    return this.#callable.has(name);
  }

  /** @throws {FlotillaError} InvalidArgument if most members lack the command */
  checkCommand(version: number, name: string): void {
    if (version !== this.version || this.#callable.has(name)) return;
    const lacking = [...this.members]
      .filter(([node]) => !this.#has(node, name))
      .map(([node, code]) => ({ node, newest: newestVersionOf(code) }));
    // The error names the member with the oldest code, which most likely needs the deploy.
    const [oldest] = lacking.sort((one, other) => one.newest - other.newest);
    throw missingCommand(oldest?.node ?? this.#self, name);
  }
}

function newestVersionOf(code: Code): number {
  return code.length;
}

/** Undefined if the code lacks the version. */
function commandsIn(code: Code, version: number): readonly string[] | undefined {
  return code[version - 1];
}

/** Whether both can be releases of one machine. */
function isRelated(ownCode: Code, otherCode: Code): boolean {
  const shared = ownCode.findIndex((own, at) => own.length > 0 && (otherCode[at]?.length ?? 0) > 0);
  return shared < 0 || ownCode[shared]?.some((name) => otherCode[shared]?.includes(name)) === true;
}

function missingCommand(node: number, name: string): FlotillaError<'InvalidArgument'> {
  const reason = `member ${node} has no command ${shown(name)}; start all members with code that has it`;
  return invalidArgument('name', reason, { message: `${reason}. Nothing was changed` });
}
