import { pathTests } from './paths.js';

pathTests();
