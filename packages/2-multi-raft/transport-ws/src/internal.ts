// For the other packages of Flotilla only. These names may change in any release.
export { descriptorsForClients, hasLastDescriptor, hasPeerDescriptor } from './descriptors.js';
export type { IdentifyPeer } from './options.js';
export { demandUpgrade, discardBody, discardUnreadBodies, type PageHttp } from './page-http.js';
export { webSocketTransportWithHttp } from './web-socket-transport.js';
export { type Arrival, hasProxyHeader, namesOwnAddress } from './direct-request.js';
