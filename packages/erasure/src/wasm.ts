import { KERNEL_WASM_BASE64 } from './gen/kernel-wasm';

/** The used part of the WebAssembly API. Neither `lib.es2023` nor `@types/node` declares it. */
interface WasmMemory {
  readonly buffer: ArrayBuffer;
}

declare const WebAssembly: {
  validate(bytes: Uint8Array): boolean;
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: unknown };
  readonly Memory: new (limits: { initial: number; maximum: number }) => WasmMemory;
};

export const WASM_PAGE_BYTES = 65_536;

/** Whether this processor runs WebAssembly SIMD. On x86-64, V8 needs SSE4.1 for it. */
export const HAS_SIMD = WebAssembly.validate(decodeBase64(KERNEL_WASM_BASE64));

const modules = new Map<string, object>();

/**
 * Instantiates a module built by `npm run generate kernel`, with `pages` pages of memory. The
 * memory never grows, so views of it stay valid.
 */
export function instantiateWasm(
  base64: string,
  pages: number,
): { readonly memory: Uint8Array; readonly exports: unknown } {
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  const module = modules.get(base64) ?? new WebAssembly.Module(decodeBase64(base64));
  modules.set(base64, module);
  const { exports } = new WebAssembly.Instance(module, { env: { memory } });
  return { memory: new Uint8Array(memory.buffer), exports };
}

function decodeBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}
