// Adds up the results of a query, for `flotilla tenant query --sum`.
import { invalidArgument, limitExceeded, shown } from '@flotilla/errors/internal';

/** It bounds the memory if results have data as the names of their fields. */
const FIELDS_MAX = 10_000;

type Amount = number | bigint;

/** The sum of numbers, or of objects of numbers, field by field. As in SQL, a missing value adds nothing. */
export class ResultSum {
  #amount: Amount | undefined;
  #fields: Map<string, Amount> | undefined;

  get total(): Amount | Record<string, Amount> {
    return this.#fields === undefined ? (this.#amount ?? 0) : Object.fromEntries(this.#fields);
  }

  /** @param source Names the result's origin in errors. @throws {FlotillaError} InvalidArgument, LimitExceeded */
  add(result: unknown, source: string): void {
    if (result === undefined || result === null) return;
    if (isAmount(result) && this.#fields === undefined) this.#amount = plus(this.#amount ?? 0, result);
    else if (isRow(result) && this.#amount === undefined) this.#addFields(result, source);
    else throw cannotAdd(source, shown(result));
  }

  #addFields(row: object, source: string): void {
    const fields = (this.#fields ??= new Map<string, Amount>());
    for (const [name, value] of Object.entries(row)) {
      const amount: unknown = value ?? 0;
      if (!isAmount(amount)) throw cannotAdd(source, `${shown(amount)} in the field ${shown(name)}`);
      fields.set(name, plus(fields.get(name) ?? 0, amount));
    }
    if (fields.size > FIELDS_MAX)
      throw limitExceeded('fields of a sum', FIELDS_MAX, fields.size, `--sum takes at most ${FIELDS_MAX} fields`);
  }
}

function isAmount(value: unknown): value is Amount {
  return typeof value === 'number' || typeof value === 'bigint';
}

function isRow(value: NonNullable<unknown>): value is object {
  return [Object.prototype, null].includes(Object.getPrototypeOf(value) as object | null);
}

/** A sum of integers stays exact beyond 2^53. */
function plus(first: Amount, second: Amount): Amount {
  const isExact = (amount: Amount): boolean => typeof amount === 'bigint' || Number.isSafeInteger(amount);
  if (!isExact(first) || !isExact(second)) return Number(first) + Number(second);
  const sum = BigInt(first) + BigInt(second);
  return Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
}

function cannotAdd(source: string, found: string): Error {
  return invalidArgument('sum', `--sum needs only numbers, or only objects of numbers, and ${source} gave ${found}`);
}
