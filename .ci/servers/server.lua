-- Lua has no sockets, so this server speaks Maelstrom's protocol on its standard input and output.
local values = {}
for line in io.lines() do
  local function field(name) return line:match('"' .. name .. '":([^,}]+)') end
  local kind = field("type"):sub(2, -2)
  if kind == "write" then values[field("key")] = field("value") end
  local value = kind == "read" and ',"value":' .. (values[field("key")] or "null") or ""
  print(('{"src":%s,"dest":%s,"body":{"type":"%s_ok","in_reply_to":%s%s}}'):format(field("dest"), field("src"), kind, field("msg_id"), value))
  io.stdout:flush()
end
