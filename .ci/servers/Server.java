import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.util.HashMap;

/** With an argument it ends at once, which is enough to train an AOT cache. */
public class Server {
    public static void main(String[] arguments) throws Exception {
        if (0 < arguments.length) return;
        var values = new HashMap<String, String>();
        var server = HttpServer.create(new InetSocketAddress(8000), 64);
        server.createContext("/", exchange -> {
            var parts = exchange.getRequestURI().getPath().split("/");
            if (parts.length == 3) values.put(parts[1], parts[2]);
            var body = values.getOrDefault(parts[1], "null").getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
