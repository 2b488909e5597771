// An OpenID Connect provider on loopback at which anybody signs in by typing a subject.
// Arguments: the directory of the package oidc-provider, the port, and the client's redirect address.
import { createServer } from "node:http";

const [library, port, redirect] = process.argv.slice(2);
const { default: Provider } = await import(`${library}/lib/index.js`);
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: "dengbei", client_secret: "test-secret", redirect_uris: [redirect] }],
  features: { devInteractions: { enabled: false } }, // their pages load a font from elsewhere
  pkce: { required: () => true },
});
const protocol = provider.callback();

createServer(async (request, response) => {
  const url = new URL(request.url, provider.issuer);
  if (!url.pathname.startsWith("/interaction/")) return protocol(request, response);
  const accountId = url.searchParams.get("login");
  if (!accountId) return response.setHeader("Content-Type", "text/html").end(`<link rel="icon" href="data:,"><form><input name="login"><button>OK</button></form>`);
  const grant = new provider.Grant({ accountId, clientId: "dengbei" });
  grant.addOIDCScope("openid");
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}).listen(port, "127.0.0.1");
