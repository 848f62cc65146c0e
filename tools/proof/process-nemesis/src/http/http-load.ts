import type { FlotillaClient, KeyValuePair } from '@flotilla/client';
import { FlotillaError } from '@flotilla/errors';
import { sleep } from '@flotilla/fleet';
import type { Prng } from '@flotilla/runtime/virtual';
import {
  type ClientHistory,
  type ClientInput,
  type ClientOutput,
  type KeyRing,
  unpadded,
} from '@flotilla/simulator/internal';
import { createTokenKey, type PrivateTokenKey, signToken, type TokenOptions } from '@flotilla/tokens';
import { connect } from '../load/test-client.js';
import type { Testbed } from '../processes/testbed.js';
import { type Answer, Caller, type HttpCounts } from './caller.js';
import { EventWatch } from './event-watch.js';
import { Sum } from './sum.js';

const CALLERS = 12;
/** The first caller often exceeds this, so that some writes definitely fail. */
const TIGHT = { writesPerSecond: 4 };
/** That many adds at once exceed it on a slow computer too. */
const BURST = 30;
const OPERATIONS = ['get', 'get', 'get', 'put', 'put', 'replace', 'replace', 'delete', 'add', 'add', 'add'] as const;
const SUMS = 3;
const CONNECT_MS = 60_000;
/** Longer than any round, in ms. */
const TOKEN_MS = 3_600_000;

/** What the rounds of a run share. */
export interface HttpRun {
  readonly key: PrivateTokenKey;
  readonly counts: HttpCounts;
}

/** Creates a key for tokens, and adds its public half to the cluster. */
export async function addTokenKey(fleet: Testbed): Promise<PrivateTokenKey> {
  const { privateKey, publicKey } = await createTokenKey();
  const signal = AbortSignal.timeout(CONNECT_MS);
  await using connected = await connect({ endpoints: () => fleet.endpoints, options: {}, signal });
  if (connected === undefined) throw new Error('a client cannot connect');
  await connected.client.admin.tokens.addKey(publicKey);
  return privateKey;
}

/** Options for `HttpLoad`. */
export interface HttpLoadOptions extends HttpRun {
  readonly fleet: Testbed;
  readonly prefix: string;
  readonly random: Prng;
  readonly history: ClientHistory;
  readonly keys: KeyRing;
  /** Ends the callers after their requests in progress. */
  readonly signal: AbortSignal;
  /** Ends the watch, and all repeats. */
  readonly watching: AbortSignal;
  readonly reporter: (source: string) => (error: unknown) => void;
}

/** Callers of the HTTP API. They share keys and history with the other clients of a round. */
export class HttpLoad {
  readonly #options: HttpLoadOptions;
  readonly #sums: readonly Sum[];
  #watch: EventWatch | undefined;

  constructor(options: HttpLoadOptions) {
    this.#options = options;
    this.#sums = Array.from({ length: SUMS }, (_, at) => new Sum(`${options.prefix}sum/${at}`));
  }

  /** Starts the watch, and sends the burst. `ended` resolves after the watch. */
  async start(): Promise<{ readonly ended: Promise<void> }> {
    const { counts, keys, random, watching, reporter } = this.#options;
    this.#watch = new EventWatch(await this.#caller('watch'), counts);
    const ended = this.#watch.run(keys.prefix, random.fork('events'), watching).catch(reporter('watch over HTTP'));
    await Promise.race([this.#watch.started, ended]);
    const hasty = await this.#caller('burst', TIGHT);
    await Promise.all(Array.from({ length: BURST }, () => random.pick(this.#sums).add(hasty)));
    return { ended };
  }

  /** Runs the callers to their end. */
  async run(): Promise<void> {
    const { reporter } = this.#options;
    const names = Array.from({ length: CALLERS }, (_, at) => `h${at}`);
    await Promise.all(names.map((name, at) => this.#loop(name, at === 0 ? TIGHT : {}).catch(reporter(name))));
  }

  /** Checks the watch and the sums against the final state. */
  async problems(client: FlotillaClient, final: ReadonlyMap<string, KeyValuePair | undefined>): Promise<string[]> {
    const { history, reporter } = this.#options;
    await this.#watch?.finish(final, history).catch(reporter('watch over HTTP'));
    const sums = this.#sums.map(async (sum) => sum.problems((await client.get(sum.key))?.text()));
    return (await Promise.all(sums)).flat();
  }

  async #caller(name: string, limits?: TokenOptions['limits']): Promise<Caller> {
    const { key, prefix, fleet, counts, random, watching } = this.#options;
    const grants = [{ prefix, allow: ['read', 'write'] }] as const;
    const token = await signToken(key, { subject: `${prefix}${name}`, grants, limits, ttlMs: TOKEN_MS });
    return new Caller({ fleet, token, counts, prng: random.fork(`servers of ${name}`), signal: watching });
  }

  async #loop(process: string, limits: TokenOptions['limits']): Promise<void> {
    const { history, keys, random, signal } = this.#options;
    const [caller, prng] = [await this.#caller(process, limits), random.fork(process)];
    const record = async (input: ClientInput, method: string, body?: string, headers?: Record<string, string>) => {
      const operation = history.begin(process, history.nextNumber(), input, method === 'GET' ? 'read' : 'write');
      const answer = await caller.send(method, `/v1/kv/${encodeURI(input.key)}`, body, headers);
      if (answer instanceof FlotillaError) history.fail(operation, answer);
      else history.succeed(operation, outputOf(input, answer));
      return answer;
    };
    while (!signal.aborted) {
      await sleep(prng.integer(0, 4));
      const name = prng.pick(OPERATIONS);
      if (name === 'add') {
        await prng.pick(this.#sums).add(caller);
        continue;
      }
      const [key, value] = [keys.draw(prng), String(history.nextNumber())];
      if (name === 'put') await record({ type: 'put', key, value }, 'PUT', value);
      else if (name === 'delete') await record({ type: 'delete', key }, 'DELETE');
      else {
        const read = await record({ type: 'get', key }, 'GET');
        if (name === 'get' || read instanceof FlotillaError) continue;
        // No value is written twice, so an unchanged revision means an unchanged value.
        const condition = read.etag === null ? { 'if-none-match': '*' } : { 'if-match': read.etag };
        await record({ type: 'cas', key, from: valueOf(read), to: value }, 'PUT', value, condition);
      }
    }
  }
}

function outputOf({ type }: ClientInput, answer: Answer): ClientOutput {
  if (type === 'get') return valueOf(answer);
  if (type === 'delete') return (JSON.parse(answer.text) as { readonly deleted: number }).deleted > 0;
  return type === 'cas' ? answer.status === 200 : null;
}

/** The value as the history has it: without the padding that other clients add. */
function valueOf({ status, text }: Answer): string | null {
  return status === 404 ? null : unpadded(text);
}
