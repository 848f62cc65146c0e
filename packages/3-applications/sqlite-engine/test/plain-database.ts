import { DatabaseSync } from 'node:sqlite';

/** For `using`. The types of this repository are those of a Node whose connections lack that. */
export function openPlain(path: string): DatabaseSync & Disposable {
  return new DatabaseSync(path) as DatabaseSync & Disposable;
}
