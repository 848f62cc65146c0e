import type { Command } from '@flotilla/protocol';
import type { ByteRate } from './subject-meter.js';
import { TokenGate } from './token-gate.js';

/**
 * The gate for one HTTP request, which is charged once however many commands it takes: for its first write, or else for
 * its first read. So no limit stops it halfway.
 */
export class RequestGate extends TokenGate {
  override chargeRead(operation?: Command['operation']): void {
    if (this.lastCharge === undefined) super.chargeRead(operation);
  }

  override chargeWrite(bytes: number, operation: Command['operation'], rate?: ByteRate): void {
    const earlier = this.lastCharge;
    if (earlier?.writesPerSecond !== undefined) return;
    super.chargeWrite(bytes, operation, rate);
    // So far the request has only looked up its lock or its Idempotency-Key.
    if (earlier !== undefined) this.meter.refund(this.token.limits, earlier);
  }
}
