// The server of race.c in Java.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;

class Race {
    static final Map<String, String> lists = new ConcurrentHashMap<>();
    static boolean isFixed;

    static void add(String key, String item) {
        String list = lists.getOrDefault(key, "");
        lists.put(key, list + ",\"" + item + '"'); // the window
    }

    static void serve(HttpExchange exchange) throws IOException {
        String[] words = exchange.getRequestURI().getPath().substring(1).split("/");
        if (words.length == 2) {
            synchronized (isFixed ? Race.class : exchange) {
                add(words[0], words[1]);
            }
        }
        byte[] body = ("[" + lists.getOrDefault(words[0], ",").substring(1) + "]").getBytes();
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    public static void main(String[] arguments) throws IOException {
        isFixed = List.of(arguments).contains("fixed");
        HttpServer server = HttpServer.create(new InetSocketAddress(8000), 0);
        server.createContext("/", Race::serve);
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
    }
}
