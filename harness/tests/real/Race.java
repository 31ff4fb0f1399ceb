// The server of race.c in Java.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;

class Race {
    static final Map<String, List<String>> lists = new HashMap<>();
    static boolean isFixed;

    static synchronized List<String> list(String key) {
        return new ArrayList<>(lists.getOrDefault(key, List.of()));
    }

    static synchronized void store(String key, List<String> list, String item) {
        list.add('"' + item + '"');
        lists.put(key, list);
    }

    static void add(String key, String item) {
        store(key, list(key), item); // the window
    }

    static void serve(HttpExchange exchange) throws IOException {
        String[] words = exchange.getRequestURI().getPath().substring(1).split("/");
        if (words.length == 2) {
            synchronized (isFixed ? Race.class : exchange) {
                add(words[0], words[1]);
            }
        }
        byte[] body = list(words[0]).toString().getBytes();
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
