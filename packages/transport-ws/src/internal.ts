// For the other packages of Flotilla only. These names may change in any release.
export { hasLastDescriptor } from './descriptors.js';
export { PAGE_HTTP_HANDLERS } from './page-http.js';
