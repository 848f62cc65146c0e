// Each row deploys an edit to one member, and takes it back. Two things hold in every row: no acknowledged call loses a
// value, and a call that both releases make is not refused, if it has ever been made before. Only a function that
// changes beside a migration may be refused for its own release.
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Tenants } from '@flotilla/client';
import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, onTestFinished } from 'vitest';
import type { LocalCode } from '../../src/local-code.js';
import type { LocalNode } from '../../src/local-node.js';
import { buildRelease, type Payment, type Shop } from './application.js';
import { Members } from './members.js';
import { hasNewValue, needsNewCode, type Row } from './rows.js';

/** In virtual ms. */
const TIMES = { pause: 5_000, row: 600_000 };

/** Makes calls, and knows which payments each tenant has acknowledged. */
class Payer {
  readonly #acknowledged = new Map<string, Payment[]>();
  #lastId = 0;
  /** The commands that some tenants may refuse now. */
  mayRefuse: (name: 'pay' | 'tip') => boolean = () => false;

  /** Makes the calls that both releases make. Rejects if one is refused, or if a tenant has lost a value. */
  async makeUnchangedCalls(tenants: Tenants<Shop>, reader: Tenants<Shop>, keys: readonly string[]): Promise<void> {
    for (const key of keys) {
      const tenant = tenants.of(key);
      const unlessAllowed = (name: 'pay' | 'tip') => (error: unknown) => {
        if (!this.mayRefuse(name) || !isFlotillaError(error, 'InvalidArgument')) throw error;
      };
      await this.#pay(key, {}, (payment) => tenant.pay(payment)).catch(unlessAllowed('pay'));
      await this.#pay(key, {}, ({ id, amount }) => tenant.tip(id, amount)).catch(unlessAllowed('tip'));
      const stored = (await (this.mayRefuse('tip') ? reader : tenants).of(key).list({ from: 0 })).map((row) => ({
        ...row,
        currency: row.currency ?? undefined,
      }));
      expect(stored, `the payments of ${key}`).toEqual(this.#acknowledged.get(key) ?? []);
    }
  }

  /** Makes the call that only the later release makes, if the row has one. Some tenants may refuse that call. */
  async makeNewCalls(tenants: Tenants<Shop>, keys: readonly string[], row: Row): Promise<void> {
    if (!hasNewValue(row) && row.edit !== 'a new command') return;
    let refusals = 0;
    for (const key of keys) {
      const tenant = tenants.of(key);
      try {
        await this.#pay(key, { currency: 'JPY' }, ({ currency, ...payment }) => {
          if (row.edit === 'a new argument') return tenant.pay(payment, currency);
          return tenant[row.edit === 'a new command' ? 'payAbroad' : 'pay']({ ...payment, currency: 'JPY' });
        });
      } catch (error) {
        if (!isFlotillaError(error, 'InvalidArgument')) throw error;
        refusals++;
      }
    }
    // A group with a replica on the new member runs the call there.
    expect(refusals, 'refusals of the new call').toBeLessThan(row.members === 3 ? 1 : keys.length);
  }

  async #pay(key: string, extra: Partial<Payment>, call: (payment: Payment) => Promise<void>): Promise<void> {
    const payment = { id: ++this.#lastId, amount: 5_000, ...extra };
    await call(payment);
    this.#acknowledged.set(key, [...(this.#acknowledged.get(key) ?? []), payment]);
  }
}

async function deploy(row: Row, runtime: Runtime, earlier: LocalCode, later: LocalCode): Promise<void> {
  await using members = new Members(runtime, row.members);
  await members.found(earlier);
  const [payer, keys] = [new Payer(), members.keys()];
  const [renewed, old] = members.all.toSorted(
    (one, other) => members.groupsOf(one).length - members.groupsOf(other).length,
  ) as [LocalNode, LocalNode];
  const callerOn = async (member: LocalNode): Promise<Tenants<Shop>> =>
    row.caller === 'a client' ? await members.tenantsOfClient() : await members.tenantsOf(member);
  const makeUnchangedCalls = async (some: readonly string[]): Promise<void> =>
    payer.makeUnchangedCalls(
      await callerOn(row.caller === 'an old member' ? old : renewed),
      await members.tenantsOf(old),
      some,
    );

  // Only one group meets the calls, and no member keeps them in its memory.
  await makeUnchangedCalls(keys.slice(0, 1));
  await delay(runtime, TIMES.pause);
  for (const member of members.all) await members.restart(member, earlier);

  // The second deploy shows that the first one has not left its new calls behind for the earlier release.
  for (let deploys = 0; deploys < 2; deploys++) {
    await members.restart(renewed, later);
    payer.mayRefuse = (name) => row.members === 5 && row.caller !== 'an old member' && needsNewCode(row, name);
    await makeUnchangedCalls(keys);
    // The program of an old member has no new calls.
    await payer.makeNewCalls(await callerOn(renewed), keys, row);
    await makeUnchangedCalls(keys);
    expect(members.groupsOf(renewed).length < keys.length, 'a group lacks the new member').toBe(row.members === 5);
    await delay(runtime, TIMES.pause);
    await members.restart(renewed, earlier);
    payer.mayRefuse = () => false;
    await makeUnchangedCalls(keys);
  }
}

export async function deployAndTakeBack(row: Row): Promise<void> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'deploy-table-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [earlier, later] = [await buildRelease(root, row, 'earlier'), await buildRelease(root, row, 'later')];
  const world = new VirtualWorld({ seed: 1 });
  await world.settle(deploy(row, world.createRuntime(), earlier, later), { deadlineMs: TIMES.row });
}
