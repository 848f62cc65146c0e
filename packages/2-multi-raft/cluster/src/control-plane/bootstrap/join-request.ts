import { struct, varint } from '@flotilla/bytes/internal';
import type { AdmissionRequest } from '@flotilla/routing';
import { RequestId, type RequestKind } from '../../host/peers/peer-requests.js';
import { ADMISSION_REQUEST, IDS, PINS } from '../metadata/cluster-change.js';
import { METADATA_STATE, type MetadataState } from '../metadata/metadata-state.js';

/** A request to join. The incarnation makes retries idempotent. */
export interface JoinRequest {
  readonly node: AdmissionRequest;
  /** Data groups that a node with `voter: false` asks for. */
  readonly learnerOf: readonly number[];
}

/** The answer to a join. The node needs it before it opens any group. */
export interface JoinAnswer {
  /** The node's id. */
  readonly node: number;
  /** Cluster id, topology, routing, targets and epoch, and the index of group 0 that they reflect. */
  readonly metadata: MetadataState;
}

const JOIN_REQUEST = struct<JoinRequest>({ node: ADMISSION_REQUEST, learnerOf: IDS });

/** Asks to join. Only group 0's leader answers; others redirect. */
export const JOIN: RequestKind<JoinRequest, JoinAnswer> = {
  id: RequestId.Join,
  name: 'join',
  open: true,
  question: JOIN_REQUEST,
  answer: struct({ node: varint, metadata: METADATA_STATE }),
};

/** Asks a member to forward a join to group 0's leader, which the joiner cannot dial. It is forwarded only once. */
export const FORWARD_JOIN: RequestKind<JoinRequest, JoinAnswer> = {
  ...JOIN,
  id: RequestId.ForwardJoin,
  name: 'forward a join',
};

/** A join forwarded by a member, which has already authenticated the joiner. */
export interface ForwardedJoin {
  readonly request: JoinRequest;
  /** Pins of the certificate that the joiner showed, in hexadecimal; empty: none. */
  readonly spkiPins: readonly string[];
}

/** A join that a member forwards. Only group 0's leader answers. */
export const FORWARDED_JOIN: RequestKind<ForwardedJoin, JoinAnswer> = {
  id: RequestId.ForwardedJoin,
  name: 'forwarded join',
  question: struct({ request: JOIN_REQUEST, spkiPins: PINS }),
  answer: JOIN.answer,
};
