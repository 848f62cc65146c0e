import type { FlotillaError } from '@flotilla/errors';
import type { Exactness } from '@flotilla/protocol/internal';
import type { Runtime } from '@flotilla/runtime';
import type { NodeAnswer } from '../admin/admin-api.js';
import { coreOf } from '../core/basic-client.js';
import type { ClusterLayout, GroupExportParts, GroupPage } from '../data/group-export.js';
import type { FlotillaClient } from '../flotilla-client.js';

/** What all steps of a backup need. */
export interface BackupContext {
  readonly client: FlotillaClient;
  readonly runtime: Runtime;
  /** How long one step may take, such as finding the moment or reading a page (ms). */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Called with the reason for a delay, and with undefined when it is over. */
  readonly waitsFor?: (reason: FlotillaError | undefined) => void;
}

export function exportPartsOf({ client, waitsFor = () => undefined }: BackupContext): GroupExportParts {
  return { ...coreOf(client).services.parts, waitsFor };
}

/** The layout and the pages that one attempt at a backup reads. */
export interface BackupSource {
  readonly exactness: Exactness;
  readonly layout: ClusterLayout;
  readonly answers: readonly NodeAnswer[];
  /** Call it for the groups in their order. */
  pages(group: number): AsyncIterable<GroupPage>;
  /** The node whose replica gives the pages, if it is one in particular. */
  nodeOf?(group: number): number | undefined;
  /** Present if it has a moment. Keeps that while the files of a group are copied. */
  readonly renew?: () => void;
  /** Tells the servers that no more pages will be read. Never rejects. */
  release?(): Promise<void>;
}

/** The addresses at which no server answered. */
export function silentEndpoints(answers: readonly NodeAnswer[]): string[] {
  return answers.filter(({ reachable }) => !reachable).map(({ endpoint }) => endpoint);
}

/** Whether a replica that gives pages to this source is gone from the later answers of the servers. */
export function hasLostReplica(source: BackupSource, later: readonly NodeAnswer[]): boolean {
  return source.layout.groups.some((group) => {
    const hasReplica = (answer: NodeAnswer): boolean =>
      answer.reachable &&
      answer.report.id === source.nodeOf?.(group) &&
      answer.report.groups.some((each) => each.group === group);
    return source.answers.some(hasReplica) && !later.some(hasReplica);
  });
}
