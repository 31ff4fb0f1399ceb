#include <netinet/in.h>
#include <unistd.h>

#include <cstdio>
#include <map>
#include <string>

int main() {
    std::map<std::string, std::string> values;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(8000)};
    if (bind(listener, reinterpret_cast<sockaddr *>(&address), sizeof address) != 0 || listen(listener, 64) != 0) return 1;
    for (int client;; close(client)) {
        client = accept(listener, nullptr, nullptr);
        char request[4096]{}, key[64]{}, value[64]{};
        if (recv(client, request, sizeof request - 1, 0) <= 0) continue;
        if (std::sscanf(request, "GET /%63[^/ ]/%63s", key, value) == 2) values[key] = value;
        std::string reply = "HTTP/1.0 200 OK\r\n\r\n" + values.try_emplace(key, "null").first->second;
        send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
    }
}
