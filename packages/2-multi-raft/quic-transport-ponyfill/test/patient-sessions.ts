// `connect` and `listen` for tests whose subject is not a timeout.
import * as quic from '../src/index.js';
import { PATIENT } from './patient-limits.js';

export const connect: typeof quic.connect = (url, options) => quic.connect(url, { ...PATIENT, ...options });

export const listen: typeof quic.listen = (options) => quic.listen({ ...PATIENT, ...options });
