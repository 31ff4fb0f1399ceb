//! Judges a counter service under turmoil.

use std::cell::Cell;
use std::net::Ipv4Addr;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use histories::{Call, CallRecorder, Model, explain};
use tokio::time::{sleep, timeout};
use turmoil::net::UdpSocket;

const PORT: u16 = 9_000;
const SEEDS: u64 = 20;

/// Returns the counter and increments it.
#[derive(Debug, Clone, PartialEq)]
struct Increment;

struct Counter;

impl Model for Counter {
    type Input = Increment;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, counter: &mut u64, _: &Increment, output: Option<&u64>) -> bool {
        let before = *counter;
        *counter += 1;
        output.is_none_or(|output| *output == before)
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Service {
    Correct,
    Racy,
}

fn main() -> turmoil::Result<ExitCode> {
    let service = match std::env::args().nth(1).as_deref() {
        None => Service::Correct,
        Some("racy") => Service::Racy,
        Some(other) => return Err(format!("unknown argument {other}; the only one is racy").into()),
    };
    for seed in 0..SEEDS {
        let calls = simulate(service, seed)?;
        let explanation = explain(&Counter, &calls);
        println!("seed {seed}: {explanation}");
        if !explanation.is_linearizable() {
            std::fs::create_dir_all("target")?;
            std::fs::write("target/history.html", explanation.html())?;
            return Ok(ExitCode::FAILURE);
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn simulate(service: Service, seed: u64) -> turmoil::Result<Vec<Call<Increment, u64>>> {
    let mut sim =
        turmoil::Builder::new().rng_seed(seed).max_message_latency(Duration::from_millis(20)).build();
    let recorder = CallRecorder::new();
    sim.host("server", move || serve(service));
    for name in ["a", "b", "c"] {
        sim.client(name, client(recorder.clone()));
    }
    sim.client("nemesis", async {
        sleep(Duration::from_millis(50)).await;
        turmoil::partition("a", "server");
        sleep(Duration::from_millis(100)).await;
        turmoil::repair("a", "server");
        Ok(())
    });
    sim.run()?;
    Ok(recorder.calls())
}

async fn serve(service: Service) -> turmoil::Result {
    let socket = Rc::new(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).await?);
    let counter = Rc::new(Cell::new(0_u64));
    loop {
        let (_, client) = socket.recv_from(&mut [0]).await?;
        let socket = Rc::clone(&socket);
        let counter = Rc::clone(&counter);
        tokio::task::spawn_local(async move {
            let value = counter.get();
            if service == Service::Racy {
                sleep(Duration::from_millis(1)).await;
            }
            counter.set(value + 1);
            socket.send_to(&value.to_be_bytes(), client).await
        });
    }
}

async fn client(recorder: CallRecorder<Increment, u64>) -> turmoil::Result {
    for _ in 0..20 {
        let pending = recorder.start(Increment);
        // After a timeout or an error, `pending` is dropped: the server may still have executed the request.
        if let Ok(Ok(value)) = timeout(Duration::from_millis(60), increment()).await {
            pending.finish(value);
        }
    }
    Ok(())
}

/// Each request has its own socket, so that a late response is not taken for that of the next one.
async fn increment() -> std::io::Result<u64> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?;
    socket.send_to(&[0], ("server", PORT)).await?;
    let mut response = [0; 8];
    socket.recv_from(&mut response).await?;
    Ok(u64::from_be_bytes(response))
}

#[cfg(test)]
mod tests {
    use histories::{Checked, Effect, check};

    use super::*;

    #[test]
    fn only_the_racy_service_fails() {
        let calls = simulate(Service::Correct, 0).unwrap();
        assert!(calls.iter().any(|call| call.output.is_none()));
        assert!(matches!(check(&Counter, &calls), Checked::Linearizable(_)));
        assert!(matches!(check(&Counter, &simulate(Service::Racy, 0).unwrap()), Checked::Violation(_)));
    }

    struct ClaimsReadOnly;

    impl Model for ClaimsReadOnly {
        type Input = Increment;
        type Output = u64;
        type State = u64;

        fn init(&self) -> u64 {
            Counter.init()
        }

        fn step(&self, counter: &mut u64, input: &Increment, output: Option<&u64>) -> bool {
            Counter.step(counter, input, output)
        }

        fn effect(&self, _: &Increment) -> Effect {
            Effect::ReadOnly
        }
    }

    #[test]
    #[cfg(debug_assertions)]
    #[should_panic(expected = "claims Effect::ReadOnly")]
    fn a_debug_build_catches_a_wrong_effect() {
        check(&ClaimsReadOnly, &simulate(Service::Correct, 0).unwrap());
    }
}
