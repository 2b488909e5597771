// SHA-256 (FIPS 180-4) and SM3 (GB/T 32905) of files of any size. Browsers have no SM3, and SHA-256 only for what fits into memory.
import { sign } from "./browser-key.js";

const left = (x, n) => (x << n) | (x >>> (32 - n));
const w = new Int32Array(68);

const primes = [];
for (let n = 2; primes.length < 64; n++) if (primes.every((p) => n % p)) primes.push(n);
const fraction = (x) => (x % 1) * 2 ** 32;
const k = Int32Array.from(primes, (p) => fraction(Math.cbrt(p)));

// Each takes the block in the first 16 words of w into its state s.
const algorithms = {
  sha256: {
    start: primes.slice(0, 8).map((p) => fraction(Math.sqrt(p))),
    compress(s) {
      for (let j = 16; j < 64; j++) {
        const x = w[j - 15], y = w[j - 2];
        w[j] = w[j - 16] + (left(x, 25) ^ left(x, 14) ^ (x >>> 3)) + w[j - 7] + (left(y, 15) ^ left(y, 13) ^ (y >>> 10));
      }
      let a = s[0], b = s[1], c = s[2], d = s[3], e = s[4], f = s[5], g = s[6], h = s[7];
      for (let j = 0; j < 64; j++) {
        const t1 = (h + (left(e, 26) ^ left(e, 21) ^ left(e, 7)) + ((e & f) ^ (~e & g)) + k[j] + w[j]) | 0;
        const t2 = ((left(a, 30) ^ left(a, 19) ^ left(a, 10)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
        h = g; g = f; f = e; e = (d + t1) | 0; d = c; c = b; b = a; a = (t1 + t2) | 0;
      }
      s[0] += a; s[1] += b; s[2] += c; s[3] += d; s[4] += e; s[5] += f; s[6] += g; s[7] += h;
    },
  },
  sm3: {
    start: [0x7380166f, 0x4914b2b9, 0x172442d7, 0xda8a0600, 0xa96f30bc, 0x163138aa, 0xe38dee4d, 0xb0fb0e4e],
    compress(s) {
      for (let j = 16; j < 68; j++) {
        const x = w[j - 16] ^ w[j - 9] ^ left(w[j - 3], 15);
        w[j] = x ^ left(x, 15) ^ left(x, 23) ^ left(w[j - 13], 7) ^ w[j - 6];
      }
      let a = s[0], b = s[1], c = s[2], d = s[3], e = s[4], f = s[5], g = s[6], h = s[7];
      for (let j = 0; j < 64; j++) {
        const ss1 = left((left(a, 12) + e + left(j < 16 ? 0x79cc4519 : 0x7a879d8a, j & 31)) | 0, 7);
        const t1 = ((j < 16 ? a ^ b ^ c : (a & b) | (a & c) | (b & c)) + d + (ss1 ^ left(a, 12)) + (w[j] ^ w[j + 4])) | 0;
        const t2 = ((j < 16 ? e ^ f ^ g : (e & f) | (~e & g)) + h + ss1 + w[j]) | 0;
        d = c; c = left(b, 9); b = a; a = t1; h = g; g = left(f, 19); f = e; e = t2 ^ left(t2, 9) ^ left(t2, 17);
      }
      s[0] ^= a; s[1] ^= b; s[2] ^= c; s[3] ^= d; s[4] ^= e; s[5] ^= f; s[6] ^= g; s[7] ^= h;
    },
  },
};

// digests returns those of a Blob by name, as "sm3:…". progress is told how many bytes more were read.
export async function digests(blob, names, progress = () => {}) {
  const padding = new DataView(new ArrayBuffer(72 - ((blob.size + 8) % 64)));
  padding.setUint8(0, 0x80);
  padding.setBigUint64(padding.byteLength - 8, BigInt(blob.size) * 8n);
  const piece = 2 << 20;
  const states = names.map((name) => Int32Array.from(algorithms[name].start));
  for (let at = 0; at <= blob.size; at += piece) {
    let bytes = new Uint8Array(await (blob.size < piece ? blob : blob.slice(at, at + piece)).arrayBuffer());
    if (at + piece > blob.size) {
      const padded = new Uint8Array(bytes.length + padding.byteLength);
      padded.set(bytes);
      padded.set(new Uint8Array(padding.buffer), bytes.length);
      bytes = padded;
    }
    const data = new DataView(bytes.buffer);
    names.forEach((name, n) => {
      for (let i = 0; i < data.byteLength; i += 64) {
        for (let j = 0; j < 16; j++) w[j] = data.getInt32(i + 4 * j);
        algorithms[name].compress(states[n]);
      }
    });
    progress(Math.max(0, Math.min(piece, blob.size - at)));
  }
  const hex = (state) => Array.from(state, (x) => (x >>> 0).toString(16).padStart(8, "0")).join("");
  return Object.fromEntries(names.map((name, n) => [name, `${name}:${hex(states[n])}`]));
}

// signer returns what signs a text, in base64: with the browser's own key, or with the Ed25519 key in the file of an input. Its errors are in the
// words of the input.
export async function signer(input) {
  if (input.type !== "file") return sign;
  try {
    const pem = await input.files[0].slice(0, 4096).text();
    const der = Uint8Array.from(atob(pem.replace(/-----[^-]*-----/g, "")), (c) => c.charCodeAt(0));
    if (!der.slice(0, 16).join().includes("6,3,43,101,112")) throw new Error("no Ed25519 key"); // Firefox imports others too
    const key = await crypto.subtle.importKey("pkcs8", der, "Ed25519", false, ["sign"]);
    return async (text) => btoa(String.fromCharCode(...new Uint8Array(await crypto.subtle.sign("Ed25519", key, new TextEncoder().encode(text)))));
  } catch (e) {
    throw new Error(e.name === "NotSupportedError" ? input.dataset.old : input.dataset.wrong);
  }
}
