use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::TcpListener;

fn main() -> io::Result<()> {
    let mut values = BTreeMap::new();
    for mut client in TcpListener::bind("0.0.0.0:8000")?.incoming().flatten() {
        let mut request = [0; 4096];
        let length = client.read(&mut request).unwrap_or(0);
        let request = String::from_utf8_lossy(&request[..length]);
        let Some(path) = request.split(' ').nth(1) else { continue };
        if let Some((key, value)) = path[1..].split_once('/') {
            values.insert(key.to_owned(), value.to_owned());
        }
        let value = values.get(&path[1..]).map_or("null", String::as_str);
        drop(write!(client, "HTTP/1.0 200 OK\r\n\r\n{value}"));
    }
    Ok(())
}
