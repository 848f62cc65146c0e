export { httpApi, type HttpApiOptions } from './http-api.js';
