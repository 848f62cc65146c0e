import { reusedNumberTest } from './reused-numbers.js';

reusedNumberTest();
