// Choices starts job 1 on the last GPU, and prefers the holders of licenses in the order of the input.
import { alloc, text, open, MINOR, Plan, Room, Words } from "./rowel";

export function rowel_abi_v1(): i32 { return MINOR; }
export function rowel_alloc(size: u32): usize { return alloc(size); }
export function rowel_describe(): u64 { return text('{"abi":1,"kind":"policy","name":"choices","version":"1.0.0"}'); }

const plan = new Plan();
const room = new Room();

export function rowel_policy_cycle(size: u32): u64 {
  const p = open(size), last = p.deviceNode.length - 1, holders = p.reclaimHolder.length;
  const rows = changetype<Words>(room.atLeast(4 + 4 * <usize>holders));
  plan.begin();
  rows[0] = 0;
  plan.start(0, rows, 1);
  rows[0] = p.deviceNode[last];
  plan.start(1, rows, 1);
  plan.chooseGPU(0, last);
  for (let i: u32 = 0; i < holders; i++) rows[i] = p.reclaimHolder[i];
  plan.orderLicenseVictims(p.reclaimJob[0], rows, holders);
  return plan.end(p);
}
