// Hands a folder in: hash, have it described, sign, send what is lacking. The same again goes on after a break. Texts come with the page.
import { digests, signer } from "./digest.js";

const $ = (id) => document.getElementById(id);
const form = $("hand-in"), texts = form.dataset;
const say = (text, ...values) => values.reduce((s, v) => s.replace("{}", v), text);
let chosen = { name: "", files: [] };

class Faults extends Error {
  constructor(...all) {
    super();
    this.all = all;
  }
}

function complain(all) {
  $("mend").hidden = !all.length;
  $("faults").replaceChildren(...all.map((text) => Object.assign(document.createElement("li"), { textContent: text })));
  $("mend").scrollIntoView({ block: "nearest" });
}

// choose takes files by their paths. One folder around all of them gives the name.
function choose(files) {
  const name = files[0]?.path.split("/")[0] ?? "";
  if (files.every((f) => f.path.startsWith(name + "/"))) files.forEach((f) => (f.path = f.path.slice(name.length + 1)));
  chosen = { name, files };
  $("catalogue").value = "";
  $("chosen").textContent = say(texts.chosen, name, files.length);
}

async function* walk(entry) {
  if (entry.isFile) return yield { path: entry.fullPath.slice(1), blob: await new Promise((ok, fail) => entry.file(ok, fail)) };
  const reader = entry.createReader();
  for (let some; (some = await new Promise((ok, fail) => reader.readEntries(ok, fail))).length; ) for (const e of some) yield* walk(e);
}

$("folder").addEventListener("change", (e) => choose(Array.from(e.target.files, (blob) => ({ path: blob.webkitRelativePath, blob }))));
$("catalogue").addEventListener("change", (e) => {
  const files = Array.from(e.target.files, (blob) => ({ path: blob.name, blob }));
  chosen = { name: say(texts.alone, files[0]?.path.replace(/\.\w+$/, "")), files, kind: "catalogue" };
  $("folder").value = "";
  $("chosen").textContent = files.length ? say(texts.chosen, chosen.name, files.length) : "";
});
addEventListener("dragover", (e) => e.preventDefault());
addEventListener("drop", async (e) => {
  if (e.target === $("key") || e.target === $("catalogue")) return;
  e.preventDefault();
  const entries = Array.from(e.dataTransfer.items, (item) => item.webkitGetAsEntry()).filter(Boolean), files = [];
  choose([]);
  try {
    for (const entry of entries) for await (const file of walk(entry)) files.push(file);
    choose(files);
  } catch (e) {
    complain([e.message]);
  }
});

// phase shows one, and returns what is told of its bytes.
function phase(text, total) {
  const began = Date.now();
  let done = 0;
  $("phase").textContent = text;
  $("left").textContent = "";
  Object.assign($("progress"), { hidden: false, max: total || 1, value: 0 });
  return (bytes) => {
    $("progress").value = done += bytes;
    if (done > 0) $("left").textContent = say(texts.left, Math.ceil((((Date.now() - began) / 1000) * (total - done)) / done));
  };
}

// ask is fetch, which cannot tell how much it has sent.
function ask(verb, address, body, headers = {}, progress = () => {}) {
  return new Promise((ok, fail) => {
    const r = new XMLHttpRequest();
    let sent = 0;
    r.open(verb, address);
    r.responseType = "json";
    for (const [name, value] of Object.entries(headers)) r.setRequestHeader(name, value);
    r.upload.onprogress = (e) => {
      progress(e.loaded - sent);
      sent = e.loaded;
    };
    r.onerror = () => fail(new Error(texts.broken));
    r.onload = () => {
      if (r.status === 200) ok(r.response);
      else if (r.status === 408 || r.status === 502) r.onerror();
      else fail(new Error(r.response?.reason === "SIGNATURE" ? $("key").dataset.wrong : say(texts.refused, r.response?.detail ?? r.status)));
    };
    r.send(body);
  });
}

// describe sends the list, and those files that the node has to read to understand the folder. If it wants many, it gets all of their kind.
async function describe(name, files, kind) {
  const listed = files.map((f) => ({ path: f.path, size: f.blob.size, ...f.sums }));
  const list = JSON.stringify({ ...Object.fromEntries(new FormData(form)), name, form: kind, files: listed });
  const needed = new Set();
  for (let round = 0; round < 100; round++) {
    const body = new FormData();
    body.append("folder", list);
    files.forEach((f, i) => needed.has(f) && body.append(i, f.blob, "file"));
    if ([...needed].reduce((sum, f) => sum + f.blob.size + 200, 3 * list.length) > texts.bytes) break;
    const answer = await ask("POST", location.pathname, body);
    if (answer.faults) throw new Faults(...answer.faults);
    if (!answer.need) return answer.description;
    const ending = (path) => path.split(".").pop();
    for (const f of files) if (f.path === answer.need || (round > 8 && ending(f.path) === ending(answer.need))) needed.add(f);
  }
  throw new Error(texts.large);
}

async function handIn({ name, files, kind }) {
  if (!files.length) throw new Error(texts.empty);
  if (files.length > texts.files) throw new Error(texts.large);
  const sign = await signer($("key")), key = await digests($("key").files[0], ["sha256"]);
  let progress = phase(texts.hashing, files.reduce((sum, f) => sum + f.blob.size, 0));
  for (const f of files) {
    f.sums ??= await digests(f.blob, ["sha256", "sm3"], progress).catch(() => Promise.reject(new Error(say(texts.unread, f.path))));
    if (f.sums.sha256 === key.sha256) throw new Error(say(texts.secret, f.path));
  }
  const description = new Blob([await describe(name, files, kind)]);
  const id = (await digests(description, ["sha256"])).sha256.split(":")[1];
  const bytes = { "Content-Type": "application/octet-stream" }, uploads = texts.api + "uploads";
  let answer = await ask("POST", uploads, description, { ...bytes, "Dengbei-Signature": await sign(`dengbei/submission/v1\n${id}\n`) });
  progress = phase(texts.sending, Number(answer.submission.outstanding?.size_bytes ?? 0));
  const blobs = new Map(files.map((f) => [f.path, f.blob]));
  for (let round = 0; answer.submission.state === "announced" && round <= files.length; round++) {
    answer = await ask("GET", `${uploads}/${id}`);
    for (const f of answer.lacking?.files ?? []) {
      const rest = blobs.get(f.path).slice(Number(f.offset));
      answer = await ask("PATCH", `${uploads}/${id}/0/${f.file}`, rest, { ...bytes, "Upload-Offset": f.offset }, progress);
    }
  }
  return id;
}

form.addEventListener("submit", async (e) => {
  e.preventDefault();
  if (form.hasAttribute("aria-busy")) return;
  form.setAttribute("aria-busy", "true");
  complain([]);
  const id = await handIn(chosen).catch((e) => complain(e.all ?? [e.message]));
  form.removeAttribute("aria-busy");
  phase("", 0);
  $("progress").hidden = true;
  if (id) location.assign("submissions/" + id);
});
addEventListener("beforeunload", (e) => form.hasAttribute("aria-busy") && e.preventDefault());
form.hidden = false;
