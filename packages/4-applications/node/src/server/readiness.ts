import type { ReadinessCheck } from '@flotilla/cluster';
import { machineStatus } from '@flotilla/kv/internal/endpoint';
import { healthCheck, type ServerStatus } from '../http/host-status.js';
import { publicStatus } from '../http/public-status.js';
import { memoryCheck } from './data-memory.js';
import type { OpenNode } from './open-node.js';

/** The body of `/status`. */
export function statusOf(open: OpenNode): ServerStatus {
  return publicStatus({ ...open.node.status(), ...machineStatus(open.groups), ...open.hostStatus() });
}

/** The checks without which a server should get no request. */
export function servingChecks({ node, deploys }: OpenNode): readonly ReadinessCheck[] {
  return deploys === undefined ? node.readiness() : [...node.readiness(), deploys.readiness()];
}

/** The checks of `/readyz`. Those of memory, folder and cluster can only warn. */
export function readinessChecks(open: OpenNode): readonly ReadinessCheck[] {
  const { groups, folder, reloader } = open;
  const ofFiles = [folder?.check(), reloader?.readiness()].filter((check) => check !== undefined);
  return [...servingChecks(open), memoryCheck(groups), ...ofFiles, healthCheck(statusOf(open).health)];
}
