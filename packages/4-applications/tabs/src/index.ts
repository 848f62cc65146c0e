export { destroy, replicate, type ReplicateOptions, type TabMember } from './replicate.js';
