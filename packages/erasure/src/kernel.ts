import { KERNEL_WASM_BASE64 } from './gen/kernel-wasm';

/** The used part of the WebAssembly API. Neither `lib.es2023` nor `@types/node` declares it. */
interface WasmMemory {
  readonly buffer: ArrayBuffer;
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: unknown };
  readonly Memory: new (limits: { initial: number; maximum: number }) => WasmMemory;
};

export const WASM_PAGE_BYTES = 65_536;

/** The compiled `kernel/kernel.ts` with its own memory. */
export interface Kernel {
  readonly memory: Uint8Array;
  readonly combine: (
    tables: number,
    k: number,
    rows: number,
    sources: number,
    ...rest: [targets: number, lengthBytes: number]
  ) => void;
}

/**
 * Instantiates the kernel with `pages` pages of memory. The memory never grows, so views of it stay
 * valid.
 */
export function instantiateKernel(pages: number): Kernel {
  const { memory, exports } = instantiateWasm(KERNEL_WASM_BASE64, pages);
  return { memory, combine: (exports as Pick<Kernel, 'combine'>).combine };
}

/** Instantiates any module of `npm run build:kernel` with `pages` pages of memory. */
export function instantiateWasm(
  base64: string,
  pages: number,
): { readonly memory: Uint8Array; readonly exports: unknown } {
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  const module = new WebAssembly.Module(decodeBase64(base64));
  const { exports } = new WebAssembly.Instance(module, { env: { memory } });
  return { memory: new Uint8Array(memory.buffer), exports };
}

function decodeBase64(base64: string): Uint8Array {
  return Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
}
