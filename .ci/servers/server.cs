var values = new System.Collections.Concurrent.ConcurrentDictionary<string, string>();
var app = WebApplication.Create();
app.MapGet("/{key}", (string key) => values.GetValueOrDefault(key, "null"));
app.MapGet("/{key}/{value}", (string key, string value) => values[key] = value);
app.Run("http://0.0.0.0:8000");
