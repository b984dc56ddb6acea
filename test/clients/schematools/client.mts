// A program that uses the generated client. The compiler fails unless each line below @ts-expect-error is invalid.
import createClient from "openapi-fetch";
import type { components, paths } from "./api.js";

declare const process: { argv: string[] };
type Schemas = components["schemas"];

const [baseUrl, credentials] = process.argv.slice(2);
const api = createClient<paths>({ baseUrl, headers: { Authorization: "Basic " + btoa(credentials) } });

function lastEvent(lines: string | undefined): Schemas["event"] {
  return JSON.parse(lines!.trim().split("\n").at(-1)!);
}

const upstream: Schemas["object.Upstream"] = {
  apiVersion: "skerry.dev/v1",
  kind: "Upstream",
  metadata: { name: "registry.example" },
  spec: { offline: true, link: { whenSpent: "Nothing" } },
};
const synced = await api.POST("/apis/skerry.dev/v1/objects/sync", {
  body: { documents: [{ object: upstream }] },
  parseAs: "text",
});
console.log("synced", lastEvent(synced.data).done);

const listed = await api.GET("/apis/skerry.dev/v1/upstreams");
console.log("listed", listed.data!.items[0].spec?.link?.whenSpent);

await api.POST("/apis/skerry.dev/v1/tokens/{name}", {
  params: { path: { name: "ci" }, query: { expires: "never", role: "registry-viewer", on: ["a", "b"] } },
});
const grants = await api.GET("/apis/skerry.dev/v1/grants");
console.log("granted", grants.data!.filter((g) => g.subject === "ci").length);

// @ts-expect-error: expires is required
const token = await api.POST("/apis/skerry.dev/v1/tokens/{name}", { params: { path: { name: "other" } } });
console.log("without expires", token.error!.code);

// @ts-expect-error: target is required
const copied = await api.POST("/apis/skerry.dev/v1/images/copy", { body: { source: "team/app:1" } });
console.log("without target", copied.error!.code);

// @ts-expect-error: the body is required
const deleted = await api.POST("/apis/skerry.dev/v1/images/delete", { parseAs: "text" });
console.log("without images", deleted.response.status, lastEvent(String(deleted.data)).failure!.code);

// @ts-expect-error: the value is not allowed
upstream.spec = { link: { whenSpent: "Stop" } };

type CheckResponse = paths["/apis/skerry.dev/v1/check"]["post"]["responses"][200]["content"]["application/jsonl"];
// @ts-expect-error: JSON lines are not one object
const checked: CheckResponse = { done: true };
