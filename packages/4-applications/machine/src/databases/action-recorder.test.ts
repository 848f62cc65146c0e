import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { ActionRecorder } from './action-recorder.js';

function openBook() {
  const facts = { nowMs: 1_000, timersSet: 0, effects: [], waiting: new Map(), knowsAll: true };
  const recorder = new ActionRecorder(facts, { ring: () => undefined }, new VirtualWorld().createRuntime());
  return { recorder, db: recorder.begin(0) };
}

test('after a rollback, cancel does not find a timer that was set since the savepoint', () => {
  const { recorder, db } = openBook();
  const id = db.schedule(5_000, 'ring');
  recorder.undo(0);
  expect(db.cancel(id)).toBe(false);
});

test('after a rollback, cancel finds a timer again that was cancelled since the savepoint', () => {
  const { recorder, db } = openBook();
  const id = db.schedule(5_000, 'ring');
  db.cancel(id);
  recorder.undo(1);
  expect(db.cancel(id)).toBe(true);
});
