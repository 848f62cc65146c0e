/** Tracks which actions keep a machine in some state. The state ends when the last action releases it. */
export class Holds {
  readonly #held = new Map<number, Set<string>>();

  /** An action holds a machine. */
  hold(action: number, machine: string): void {
    const machines = this.#held.get(action) ?? new Set();
    machines.add(machine);
    this.#held.set(action, machines);
  }

  /** Releases an action's machines, and returns those that no other action holds. */
  release(action: number): string[] {
    const machines = this.#held.get(action) ?? new Set();
    this.#held.delete(action);
    return [...machines].filter((machine) => !this.isHeld(machine));
  }

  isHeld(machine: string): boolean {
    for (const machines of this.#held.values()) if (machines.has(machine)) return true;
    return false;
  }
}
