import { VirtualWorld } from '@flotilla/runtime/virtual';
import type { ConnectionFlow } from '@flotilla/transport';
import { encodeHostHeartbeat } from '@flotilla/wire/internal';
import { describe, expect, test } from 'vitest';
import { HostLiveness, type LivenessTiming } from './host-liveness.js';

const TIMING: LivenessTiming = {
  heartbeatMs: 100,
  suspectMs: 100,
  deadAfterMs: 500,
  deafAfterMs: 1_000,
  breakAfterMs: 5_000,
};

/** The liveness tracking of node 1. The test plays node 2. */
class Tracker {
  readonly virtual = new VirtualWorld({ seed: 1 });
  readonly runtime = this.virtual.createRuntime();
  readonly changes: string[] = [];
  readonly broken: string[] = [];
  sent = 0;
  /** Whether node 2 sends heartbeats, and whether it receives them. */
  beats = true;
  hears = true;
  epoch = 7;
  isSilent = false;
  flow: ConnectionFlow | undefined;
  #heard = 0;
  #sequence = 0;
  readonly liveness: HostLiveness;

  /** @param timersMs No timer of node 1 fires sooner. */
  constructor(timersMs = 0) {
    const real = this.runtime;
    this.liveness = new HostLiveness({
      runtime: {
        now: () => real.now(),
        wallClock: () => real.wallClock(),
        setTimer: (delayMs, callback) => real.setTimer(Math.max(delayMs, timersMs), callback),
        nextTurn: (callback) => real.nextTurn(callback),
        random: () => real.random(),
        randomBytes: (length) => real.randomBytes(length),
      },
      timing: TIMING,
      links: {
        flowOf: () => this.flow,
        send: () => {
          this.sent++;
          if (this.hears) this.#heard = this.sent;
          return true;
        },
        breakLink: (_node, error) => this.broken.push(error.message),
      },
      isSilent: () => this.isSilent,
      delayed: (node) => this.changes.push(`${this.virtual.now()} delayed ${node}`),
      payload: () => ({ hostEpoch: 3, clusterEpoch: 0, topologyVersion: 0, routingVersion: 0 }),
      changed: (node, state) => this.changes.push(`${this.virtual.now()} ${state} ${node}`),
    });
    this.liveness.start();
    const beat = (): void => {
      if (this.beats) this.receive(this.epoch);
      this.virtual.createRuntime().setTimer(100, beat);
    };
    this.virtual.createRuntime().setTimer(50, beat);
  }

  receive(hostEpoch: number): void {
    const payload = { clusterEpoch: 0, topologyVersion: 0, routingVersion: 0 };
    this.#sequence++;
    this.liveness.frame(
      2,
      encodeHostHeartbeat({ ...payload, hostEpoch, sequence: this.#sequence, echo: this.hears ? this.#heard : 0 }),
    );
  }

  /** The events since the last call. */
  take(): string[] {
    return this.changes.splice(0);
  }
}

describe('liveness of hosts', () => {
  test('a node is alive from its hello on, while both hear each other', async () => {
    const world = new Tracker();
    expect(world.liveness.isAlive(2)).toBe(false);
    world.liveness.connected(2, 7);
    await world.virtual.advance(60_000);
    expect([world.take(), world.liveness.isAlive(2), world.broken]).toEqual([['0 alive 2'], true, []]);
    expect(world.sent).toBe(600);
  });

  test('data that keeps arriving stands in for the heartbeats behind it, until it stops', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_000);
    world.beats = false;
    world.flow = {
      roundTripMs: 0,
      isSendingLate: (_ms) => false,
      get transferSilentMs() {
        return Math.max(0, world.virtual.now() - 9_000);
      },
    } as ConnectionFlow;
    await world.virtual.advance(8_000);
    expect(new Set(world.take().map((change) => change.split(' ')[1]))).toEqual(new Set(['alive', 'delayed']));
    await world.virtual.advance(600);
    expect([world.liveness.isAlive(2), world.broken]).toEqual([false, []]);
  });

  test('a heartbeat shortly before our own brings ours forward, once', async () => {
    const world = new Tracker();
    world.beats = false;
    world.liveness.connected(2, 7);
    await world.virtual.advance(70);
    world.receive(7);
    world.receive(7);
    expect(world.sent).toBe(1);
    await world.virtual.advance(99);
    expect(world.sent).toBe(1);
    await world.virtual.advance(1);
    expect(world.sent).toBe(2);
  });

  test('a silent node is marked dead and later disconnected; a heartbeat makes it alive again', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_000);
    world.beats = false;
    await world.virtual.advance(4_000);
    expect(world.take()).toEqual(['0 alive 2', '1500 dead 2']);
    world.beats = true;
    await world.virtual.advance(1_000);
    expect([world.take(), world.broken]).toEqual([['5050 alive 2'], []]);
    world.beats = false;
    await world.virtual.advance(6_000);
    expect(world.take()).toEqual(['6500 dead 2']);
    expect(world.broken[0]).toMatch(/node 2 was silent for 5\d{3} ms/);
  });

  test('any frame from a node keeps it alive', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    world.beats = false;
    for (let at = 0; at < 9; at++) {
      await world.virtual.advance(100);
      world.liveness.heard(2);
    }
    expect(world.take()).toEqual(['0 alive 2']);
  });

  test('incoming frames trigger heartbeats when timers are throttled, as in a background page', async () => {
    const world = new Tracker(60_000);
    world.liveness.connected(2, 7);
    for (let at = 0; at < 600; at++) {
      await world.virtual.advance(100);
      world.liveness.heard(2);
    }
    expect(world.sent).toBeGreaterThanOrEqual(300);
    expect(world.sent).toBeLessThanOrEqual(600);
    expect([world.take(), world.broken]).toEqual([['0 alive 2'], []]);
  });

  test('a node that sends but does not receive is marked dead', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(2_000);
    world.hears = false;
    await world.virtual.advance(10_000);
    expect(world.take()).toEqual(['0 alive 2', '3000 dead 2']);
    expect(world.broken[0]).toMatch(/node 2 did not hear this node for 5\d{3} ms/);
    world.hears = true;
    await world.virtual.advance(200);
    expect(world.take()).toEqual(['12050 alive 2']);
  });

  test('a broken connection makes a node suspected, and a reconnect with the same host epoch clears that', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_010);
    world.liveness.broken(2);
    expect([world.take(), world.liveness.isAlive(2)]).toEqual([['0 alive 2', '1010 suspected 2'], false]);
    await world.virtual.advance(50);
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_000);
    expect(world.take()).toEqual(['1060 alive 2']);
  });

  test('a refused dial marks a suspected node dead without a timeout', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_010);
    world.liveness.broken(2);
    world.liveness.unreachable(2);
    expect(world.take()).toEqual(['0 alive 2', '1010 suspected 2', '1010 dead 2']);
    await world.virtual.advance(1_000);
    expect(world.take()).toEqual([]);
  });

  test('a failed dial does not affect a connected node', () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    world.liveness.unreachable(2);
    expect(world.liveness.isAlive(2)).toBe(true);
  });

  test('a suspected node that does not come back is dead after a moment', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_010);
    world.liveness.broken(2);
    await world.virtual.advance(1_000);
    expect(world.take()).toEqual(['0 alive 2', '1010 suspected 2', '1200 dead 2']);
  });

  test('a node that returns with another host epoch is reported dead first, even without a broken connection', async () => {
    for (const seen of [true, false]) {
      const world = new Tracker();
      world.liveness.connected(2, 7);
      await world.virtual.advance(1_010);
      if (seen) world.liveness.broken(2);
      world.take();
      world.epoch = 8;
      world.liveness.connected(2, 8);
      expect(world.take()).toEqual(['1010 dead 2', '1010 alive 2']);
      // A late heartbeat of the previous process is ignored.
      world.receive(7);
      await world.virtual.advance(1_000);
      expect([world.take(), world.liveness.isAlive(2)]).toEqual([[], true]);
    }
  });

  test('a node with a hung disk sends no heartbeats, and does not blame its peers for missing echoes', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_010);
    world.isSilent = true;
    const { sent } = world;
    await world.virtual.advance(10_000);
    expect([world.sent, world.take()]).toEqual([sent, ['0 alive 2']]);
    world.isSilent = false;
    await world.virtual.advance(1_000);
    expect([world.sent, world.take(), world.broken]).toEqual([sent + 10, [], []]);
  });

  test('a removed member is marked dead', () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    world.liveness.forget(2);
    expect([world.take(), world.liveness.isAlive(2)]).toEqual([['0 alive 2', '0 dead 2'], false]);
  });

  test('a pause of this node does not count as silence of its peers', async () => {
    const world = new Tracker();
    world.liveness.connected(2, 7);
    await world.virtual.advance(1_010);
    world.beats = false;
    world.runtime.pause();
    await world.virtual.advance(3_000);
    world.runtime.resume();
    await world.virtual.advance(0);
    world.beats = true;
    await world.virtual.advance(1_000);
    expect(world.take()).toEqual(['0 alive 2']);
  });
});
