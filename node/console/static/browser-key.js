// The key of an enrolled browser: ECDSA P-256 in IndexedDB, which no script can export.

const site = "/unit/";
const base64 = (bytes) => btoa(String.fromCharCode(...new Uint8Array(bytes)));

// stored runs one request on the store, and resolves when its transaction has committed.
function stored(mode, request) {
  return new Promise((ok, fail) => {
    const opening = indexedDB.open("dengbei");
    opening.onupgradeneeded = () => opening.result.createObjectStore("keys");
    opening.onerror = () => fail(opening.error);
    opening.onsuccess = () => {
      const transaction = opening.result.transaction("keys", mode, { durability: "strict" });
      const made = request(transaction.objectStore("keys"));
      transaction.oncomplete = () => ok(made.result);
      transaction.onabort = () => fail(transaction.error);
      opening.result.close();
    };
  });
}
const load = (name) => stored("readonly", (keys) => keys.get(name));
const save = (name, value) => stored("readwrite", (keys) => keys.put(value, name));

// Refusal is an answer of the centre in the user's language.
export class Refusal extends Error {}

async function call(path, fields) {
  const reply = await fetch(site + path, fields && { method: "POST", body: new URLSearchParams(fields) });
  if (!reply.ok) throw new Error(reply.status);
  const answer = await reply.json();
  if (answer.problem) throw new Refusal(answer.problem);
  return answer;
}

// enrol saves the key before the centre learns of it, so that the same code works again after a lost reply.
export async function enrol(code, name) {
  let pending = await load("pending");
  if (pending?.code !== code) {
    pending = { code, keys: await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]) };
    await save("pending", pending);
  }
  const { unit } = await call("enrol", { code, name, key: base64(await crypto.subtle.exportKey("raw", pending.keys.publicKey)) });
  await save("enrolled", { unit, key: pending.keys.privateKey });
  navigator.storage?.persist?.();
}

export const enrolled = () => load("enrolled");

// sign returns the signature of a text in base64.
export async function sign(text) {
  const { key } = await enrolled();
  return base64(await crypto.subtle.sign({ name: "ECDSA", hash: "SHA-256" }, key, new TextEncoder().encode(text)));
}

// signIn begins a session, and reports whether the centre accepts it.
export async function signIn() {
  const { unit } = await enrolled();
  const { statement, until } = await call("session?" + new URLSearchParams({ unit }));
  await call("session", { unit, until, signature: await sign(statement) });
  return (await fetch(site + "browsers", { method: "HEAD" })).status !== 403;
}
