<?php
$values = [];
$listener = stream_socket_server("tcp://0.0.0.0:8000");
while (true) {
    $client = stream_socket_accept($listener, -1);
    if (!$client) continue;
    if (preg_match('{^GET /([^/ ]+)/?(\S*)}', fread($client, 4096), $parts)) {
        [, $key, $value] = $parts;
        if ($value !== "") $values[$key] = $value;
        fwrite($client, "HTTP/1.0 200 OK\r\n\r\n" . ($values[$key] ?? "null"));
    }
    fclose($client);
}
