import type { ConfState } from '@flotilla/raft-core';

/** A configuration that a group applied. */
export interface ConfigurationRecord {
  /** The index of the membership change that created it. */
  readonly index: number;
  readonly configuration: ConfState;
}

/** The configurations of a group by log index, as reported by the first replica that applied each. */
export class ConfigurationHistory {
  /** Ascending by index. */
  readonly #records: ConfigurationRecord[] = [];

  /** Ascending by index. */
  get records(): readonly ConfigurationRecord[] {
    return this.#records;
  }

  /** The newest configuration that any replica has applied, if any. */
  get latest(): ConfigurationRecord | undefined {
    return this.#records.at(-1);
  }

  /** The configuration created at exactly `index`. */
  madeAt(index: number): ConfigurationRecord | undefined {
    const record = this.inEffectAt(index);
    return record?.index === index ? record : undefined;
  }

  /** The configuration in effect once `index` is applied. Undefined if no change up to `index` was observed. */
  inEffectAt(index: number): ConfigurationRecord | undefined {
    return this.#records.findLast((record) => record.index <= index);
  }

  /** Adds a configuration, unless one with that index is known. */
  add(record: ConfigurationRecord): void {
    let at = this.#records.length;
    while (at > 0 && (this.#records[at - 1]?.index ?? 0) >= record.index) at--;
    if (this.#records[at]?.index !== record.index) this.#records.splice(at, 0, record);
  }
}
