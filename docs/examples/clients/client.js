// Report a position, and then print whether the node leads: node client.js STATE.control POSITION
const fs = require("fs"), net = require("net"), readline = require("readline");

const [controlFile, position] = process.argv.slice(2);
const { address, secret } = JSON.parse(fs.readFileSync(controlFile));
const socket = net.connect({ path: address });
socket.write(`${secret}\n{"input": "flushed", "arguments": [${BigInt(position)}]}\n`);
socket.write('{"watch": true, "interval": 0.05}\n');

let token = null, expiry;
function setToken(next) {
  if (next !== token) console.log(next === null ? "not leading" : `leading with token ${next}`);
  token = next;
}

readline.createInterface({ input: socket }).on("line", (line) => {
  const reply = JSON.parse(line); // Numbers above 2^53 would lose digits here.
  if ("status" in reply) return console.log(`status ${reply.status}`);
  const milliseconds = (reply.expires_at ?? 0) * 1000 - Date.now();
  setToken(milliseconds > 0 ? reply.token : null);
  clearTimeout(expiry);
  if (token !== null) expiry = setTimeout(setToken, milliseconds, null); // A paused node sends nothing.
}).on("close", () => setToken(null));
