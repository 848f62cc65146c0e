import type { SqlConnection } from './sql-connection.js';

/**
 * Tells whether a deferred foreign key is violated. SQLite counts such violations, but reports them only at a commit,
 * which many commands share. It searches the children of a new parent only while that count is not zero, though. So a
 * child whose key is computed by a function of ours notices the search.
 */
export class DeferredKeys {
  readonly #connection: SqlConnection;
  #searches = 0;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    connection.native.function('flotilla_probe', { deterministic: true }, (value) => {
      this.#searches++;
      return value;
    });
    connection.ownScript(`CREATE TEMP TABLE flotilla_probe_parent (id INTEGER PRIMARY KEY);
      CREATE TEMP TABLE flotilla_probe_child (
        value, parent AS (flotilla_probe(value)) REFERENCES flotilla_probe_parent DEFERRABLE INITIALLY DEFERRED);
      INSERT INTO flotilla_probe_child VALUES (NULL)`);
  }

  /** Call it only in a trial, which takes the new parent away again. @throws the error that a commit would throw */
  check(): void {
    const before = this.#searches;
    this.#connection.own('INSERT INTO flotilla_probe_parent VALUES (NULL)');
    if (this.#searches === before) return;
    const details = { code: 'ERR_SQLITE_ERROR', errcode: 787, errstr: 'constraint failed' };
    throw Object.assign(new Error('FOREIGN KEY constraint failed'), details);
  }
}
