// Not part of the API. These names have moved to @flotilla/node/internal.
export { denoHere, parsePath, readPemFile, requireServePermissions } from '@flotilla/node/internal';
