// Opens the files in yaml-language-server, as an editor does, and prints FILE:LINE: MESSAGE for each mark.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import * as rpc from "vscode-jsonrpc/node";

const server = spawn("yaml-language-server", ["--stdio"], { stdio: ["pipe", "pipe", "inherit"], timeout: 120_000 });
const editor = rpc.createMessageConnection(server.stdout, server.stdin);

// Without these settings, the server would download catalogs of schemas.
const yaml = { validate: true, schemaStore: { enable: false }, kubernetesCRDStore: { enable: false } };
editor.onRequest("workspace/configuration", ({ items }) => items.map((i) => (i.section === "yaml" ? yaml : {})));
editor.listen();
await editor.sendRequest("initialize", { processId: process.pid, capabilities: { workspace: { configuration: true } } });
await editor.sendNotification("initialized", {});

for (const file of process.argv.slice(2)) {
  const textDocument = { uri: pathToFileURL(file).href, languageId: "yaml", version: 1, text: readFileSync(file, "utf8") };
  const marks = await new Promise((resolve) => {
    editor.onNotification("textDocument/publishDiagnostics", ({ uri, diagnostics }) => {
      if (uri === textDocument.uri) resolve(diagnostics);
    });
    editor.sendNotification("textDocument/didOpen", { textDocument });
  });
  for (const mark of marks) console.log(`${file}:${mark.range.start.line + 1}: ${mark.message}`);
}
server.kill();
