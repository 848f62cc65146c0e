import { afterEach, expect, jest, test } from 'bun:test';
import * as flotilla from 'flotilla';
import * as client from 'flotilla/client';
import * as testing from 'flotilla/testing';
import * as tokens from 'flotilla/tokens';
import scenario from './scenario.cjs';

scenario({ test, expect, afterEach, timers: jest }, { flotilla, client, testing, tokens });
