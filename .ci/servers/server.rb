require "socket"

values = Hash.new("null")
Socket.tcp_server_loop("0.0.0.0", 8000) do |client|
  _, key, value = client.readpartial(4096).split[1].split("/")
  values[key] = value if value
  client.write("HTTP/1.0 200 OK\r\n\r\n#{values[key]}")
rescue EOFError, SystemCallError
  next
ensure
  client.close
end
