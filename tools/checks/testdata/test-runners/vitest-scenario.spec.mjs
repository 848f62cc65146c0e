import * as flotilla from 'flotilla';
import * as client from 'flotilla/client';
import * as testing from 'flotilla/testing';
import * as tokens from 'flotilla/tokens';
import { afterEach, expect, test, vi } from 'vitest';
import scenario from './scenario.cjs';

scenario({ test, expect, afterEach, timers: vi }, { flotilla, client, testing, tokens });
