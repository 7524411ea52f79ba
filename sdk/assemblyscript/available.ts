// Available is a health check in AssemblyScript: a node is unhealthy while too little memory is available.
import { alloc, number, text } from "./rowel";

export function rowel_abi_v1(): i32 { return 0; }
export function rowel_alloc(size: u32): usize { return alloc(size); }
export function rowel_describe(): u64 {
  return text(
    '{"abi":1,"kind":"check","name":"available-as","version":"1.0.0","on_failure":"keep",' +
    '"description":"Keeps jobs off nodes with too little memory available.",' +
    '"config_schema":"{\\"type\\":\\"object\\",\\"additionalProperties\\":false,\\"properties\\":' +
    '{\\"min_mib\\":{\\"type\\":\\"integer\\",\\"minimum\\":0,\\"maximum\\":1000000000}}}"}',
  );
}

let least: u64 = 0;

export function rowel_configure(size: u32): u64 {
  least = number(size, "min_mib", 128);
  return 0;
}

export function rowel_check(size: u32): u64 {
  const available = number(size, "available_mib", u64.MAX_VALUE);
  if (available >= least) return text('{"verdict":"fit"}');
  return text(
    '{"verdict":"unfit","reason":"' + available.toString() + " MiB of memory are available, the minimum is " + least.toString() + '"}',
  );
}
