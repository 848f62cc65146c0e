/** The names of the commands in each version of a member's machine. Version 1 is at index 0. */
export type Code = readonly (readonly string[])[];

const NOBODY: readonly number[] = [];

/**
 * Decides which version of a machine runs while the members differ, and which members can run it. Which of those a call
 * needs is up to `Deploys`. It is a pure function of what this member knows.
 */
export class CodeChoice {
  /** The version in which commands run, unless their instance has a later one. */
  readonly version: number;
  /** The members that run a machine, this one included. */
  readonly members: ReadonlyMap<number, Code>;
  /** Whether this member has that version, and not another machine under this name. */
  readonly isFit: boolean;
  /** All members of which that is true. */
  readonly fitMembers: readonly number[];
  /** Whether this member has none of the commands that most members have. It was then given another machine. */
  readonly isStranger: boolean;
  readonly #self: number;
  /** The commands of that version that any fit member has. */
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
    const common = names.filter((name) => shareOf(name) > 0.5);
    const isAlike = (node: number): boolean => common.length === 0 || common.some((name) => this.#has(node, name));
    this.fitMembers = [...members].flatMap(([node, code]) =>
      newestVersionOf(code) >= this.version && isAlike(node) ? [node] : [],
    );
    this.#callable = new Set(names.filter((name) => this.fitMembers.some((node) => this.#has(node, name))));
    this.isStranger = newestVersionOf(own) >= this.version && !isAlike(self);
    this.isFit = this.fitMembers.includes(self);
  }

  #has(node: number, name: string): boolean {
    return commandsIn(this.members.get(node) ?? [], this.version)?.includes(name) === true;
  }

  /** The members that should run a command in place of this one. */
  betterMembers(name: string): readonly number[] {
    return this.isFit && this.#has(this.#self, name) ? NOBODY : this.fitMembers.filter((node) => this.#has(node, name));
  }

  isCommand(name: string): boolean {
    return this.#callable.has(name);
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
