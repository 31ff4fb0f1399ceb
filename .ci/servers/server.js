const values = new Map();
require("node:http").createServer((request, response) => {
  const [, key, value] = request.url.split("/");
  if (value) values.set(key, value);
  response.end(values.get(key) ?? "null");
}).listen(8000);
