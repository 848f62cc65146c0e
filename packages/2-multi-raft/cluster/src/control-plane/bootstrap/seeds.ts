import { timedOut, toFlotillaError } from '@flotilla/errors/internal';
import { sortedAddresses } from '@flotilla/routing/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Hello } from '@flotilla/wire';
import type { PeerLinks } from '../../host/peers/peer-links.js';
import { askSeed, isOtherLoopbackName, isRefusal, type SeedFinding, type SeedFindings } from './seed-survey.js';

/** Options for `Seeds`. */
interface SeedsOptions {
  readonly runtime: Runtime;
  readonly links: Pick<PeerLinks, 'resolve' | 'dialForJoin'>;
  readonly seeds: readonly string[];
  /** The addresses that this node listens on or advertises. */
  readonly own: readonly string[];
  readonly incarnation: string;
  /** Aborts when this node stops. */
  readonly signal: AbortSignal;
}

/** A place where a server may be: a seed, or one of the IP addresses of its name. */
interface SeedAddress {
  /** Names the place in messages. */
  readonly label: string;
  readonly ip: string | undefined;
  readonly hello: () => Promise<Hello>;
}

/** What one place has answered. */
export interface SeedHello extends Pick<SeedAddress, 'label' | 'ip'> {
  readonly seed: string;
  /** Undefined if it gives none. */
  readonly hello: Hello | undefined;
}

type AskedSeed = SeedAddress & { readonly finding: SeedFinding };

/** A seed that does not answer within this time counts as silent, unless it is known to be slow (ms). */
const SURVEY_TIMEOUT_MS = 1_000;
const SELF: SeedFinding = { kind: 'self' };

/**
 * The servers that the seeds stand for. A name stands for all its addresses, and is looked up again for each question.
 * A node that asked only one of them might reach itself, and take that for a majority.
 */
export class Seeds {
  readonly #options: SeedsOptions;
  /** The places that have turned out to be this node. One late answer must not make it forget that it is a seed. */
  readonly #ownPlaces = new Set<string>();
  /** The seeds that led only to this node when they were last asked. */
  readonly #onlySelf = new Set<string>();
  /** The places that have answered after `SURVEY_TIMEOUT_MS`, and have not failed a dial since. */
  readonly #slowPlaces = new Set<string>();

  constructor(options: SeedsOptions) {
    this.#options = options;
  }

  /** The seeds that may lead to another node. */
  get others(): readonly string[] {
    const { seeds, own } = this.#options;
    return seeds.filter((seed) => !own.includes(seed) && !this.#onlySelf.has(seed));
  }

  /** Whether a seed has been found to lead to this node. */
  get includeSelf(): boolean {
    const { seeds, own } = this.#options;
    return this.#ownPlaces.size > 0 || seeds.some((seed) => own.includes(seed));
  }

  /** The state of each server, in an order that is the same on all of them. */
  async survey(): Promise<SeedFindings> {
    const { seeds, own } = this.#options;
    const asked = sortedAddresses(seeds).map(async (seed) =>
      own.includes(seed) ? [{ label: seed, finding: SELF }] : this.#servers(await this.#ask(seed)),
    );
    return new Map((await Promise.all(asked)).flat().map(({ label, finding }) => [label, finding]));
  }

  /** The hello of each server. */
  async hellos(): Promise<SeedHello[]> {
    const ask = async (seed: string): Promise<SeedHello[]> => {
      const places = await this.#placesOf(seed);
      // A server that is down, or that refuses this node, shows nothing about its cluster. The caller asks again.
      return Promise.all(
        places.map(async ({ label, ip, hello }) => ({ seed, label, ip, hello: await hello().catch(() => undefined) })),
      );
    };
    return (await Promise.all(this.others.map(ask))).flat();
  }

  /** The IP address of any member behind a name. Undefined if there is none, or no choice. */
  async memberBehind(address: string): Promise<string | undefined> {
    if ((await this.#placesOf(address)).length === 1) return undefined;
    const members = (await this.#ask(address)).filter(({ finding }) => ['member', 'refusing'].includes(finding.kind));
    return members[Math.floor(this.#options.runtime.random() * members.length)]?.ip;
  }

  async #ask(seed: string): Promise<AskedSeed[]> {
    const { incarnation, own } = this.#options;
    const asking = (await this.#placesOf(seed)).map(async (place) => {
      const key = placeKey(seed, place.ip);
      const finding = this.#ownPlaces.has(key) ? SELF : await askSeed(place.hello, incarnation);
      const isSelf = finding.kind === 'self' || (finding.kind === 'silent' && isOtherLoopbackName(seed, own));
      if (isSelf) this.#ownPlaces.add(key);
      return { ...place, finding: isSelf ? SELF : finding };
    });
    const asked = await Promise.all(asking);
    if (asked.every(({ finding }) => finding === SELF)) this.#onlySelf.add(seed);
    else this.#onlySelf.delete(seed);
    return asked;
  }

  /** Leaves out those silent addresses of a name that are only further addresses of its servers. */
  #servers(asked: readonly AskedSeed[]): readonly AskedSeed[] {
    const { seeds, own } = this.#options;
    const answering = asked.filter(({ finding }) => finding.kind !== 'silent');
    // A list that has this node's own address names the servers one by one.
    if (seeds.some((seed) => own.includes(seed))) return answering.length > 0 ? answering : asked.slice(0, 1);
    // Servers may listen on only one of the two versions of IP that their name has.
    const isIpv6 = (place: SeedAddress | undefined): boolean => place?.ip?.includes(':') === true;
    return asked.filter((place) => answering.includes(place) || isIpv6(place) === isIpv6(answering[0] ?? asked[0]));
  }

  async #placesOf(seed: string): Promise<SeedAddress[]> {
    const { links, signal } = this.#options;
    try {
      const ips = await links.resolve(seed, signal);
      if (ips.length === 0) return [{ label: seed, ip: undefined, hello: () => this.#helloAt(seed, undefined) }];
      const labelOf = (ip: string): string => (ips.length === 1 ? seed : `${seed} (${ip})`);
      return ips.map((ip) => ({ label: labelOf(ip), ip, hello: () => this.#helloAt(seed, ip) }));
    } catch (error) {
      // It is not dialled, since the dial's own lookup might succeed, and pick any one of the addresses.
      return [{ label: seed, ip: undefined, hello: () => Promise.reject(error) }];
    }
  }

  /**
   * A seed that drops all packets must not hold up each survey for the whole timeout of a dial. But a distant or busy
   * seed needs that time: TCP, TLS, the upgrade and the hello take four round trips. So a dial outlives its survey, and
   * a late answer makes the next surveys wait. That answer is not used, since it may be older than the next question.
   *
   * @throws Unreachable, Timeout, Aborted, or the node's refusal
   */
  #helloAt(address: string, ip: string | undefined): Promise<Hello> {
    const { runtime, signal } = this.#options;
    if (this.#slowPlaces.has(placeKey(address, ip))) return this.#dial(address, ip);
    const expired = (): Error =>
      timedOut('survey of the seeds', SURVEY_TIMEOUT_MS, { message: `${address} does not say what it is` });
    return withDeadline(runtime, { ms: SURVEY_TIMEOUT_MS, signal, expired }, () => this.#dial(address, ip));
  }

  async #dial(address: string, ip: string | undefined): Promise<Hello> {
    const { runtime, links, signal } = this.#options;
    const key = placeKey(address, ip);
    const lateFromMs = runtime.now() + SURVEY_TIMEOUT_MS;
    const answered = (): void => {
      if (runtime.now() >= lateFromMs) this.#slowPlaces.add(key);
    };
    try {
      const link = await links.dialForJoin(address, signal, ip);
      link.close();
      answered();
      return link.hello;
    } catch (error) {
      if (isRefusal(toFlotillaError(error))) answered();
      else this.#slowPlaces.delete(key);
      throw error;
    }
  }
}

function placeKey(seed: string, ip: string | undefined): string {
  return `${seed} ${ip ?? ''}`;
}
