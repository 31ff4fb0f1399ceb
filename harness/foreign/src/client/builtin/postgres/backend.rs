//! An authenticated connection to PostgreSQL, which executes one statement at a time.

use std::io;

use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::backend::{AuthenticationSaslBody, Message};
use postgres_protocol::message::frontend;
use replication::NodeId;

use super::message::{self, NotPostgres, SqlError};
use crate::client::builtin::Shared;
use crate::client::builtin::attempt::{Failure, excerpt};
use crate::client::builtin::connection::{Connection, Server};
use crate::manifest::PostgresSettings;

/// The beginnings of the SQLSTATEs for wrong credentials, an unknown database, missing privileges and SQL that the server does not know.
const REJECTIONS: [&str; 5] = ["28", "3D000", "42501", "42601", "42883"];

#[derive(Debug)]
pub(super) struct Backend {
    pub(super) connection: Connection,
}

/// The result of a statement that has succeeded.
#[derive(Debug, Default)]
pub(super) struct Completed {
    /// The first column of the first row, unless there is none or it is null.
    pub(super) value: Option<Vec<u8>>,
    pub(super) tag: String,
}

impl Backend {
    pub(super) async fn open(
        node: NodeId,
        settings: &PostgresSettings,
        shared: &Shared,
    ) -> Result<Self, Failure> {
        let server = Server { node, port: settings.port.get() };
        let mut backend = Self { connection: Connection::open(server, &shared.servers).await? };
        let database = settings.database.as_ref().unwrap_or(&settings.user);
        let parameters =
            [("user", &*settings.user), ("database", database), ("application_name", "tribunal")];
        backend.send(|request| frontend::startup_message(parameters, request)).await?;
        loop {
            match backend.next_of_startup().await? {
                Message::AuthenticationOk | Message::BackendKeyData(_) => {}
                Message::ReadyForQuery(_) => return Ok(backend),
                challenge => backend.authenticate(challenge, settings).await?,
            }
        }
    }

    /// Executes a statement. After the inner error, the connection can execute another one.
    pub(super) async fn try_execute(
        &mut self,
        sql: &str,
        parameters: &[&str],
    ) -> Result<Result<Completed, SqlError>, Failure> {
        self.send(|request| message::query(sql, parameters, request)).await?;
        let mut value = None;
        let mut result = None;
        loop {
            match self.receive().await? {
                Message::ParseComplete
                | Message::BindComplete
                | Message::RowDescription(_)
                | Message::NoData => {}
                Message::DataRow(row) => value = value.or(self.checked(message::first_column(&row))?),
                Message::CommandComplete(command) if result.is_none() => {
                    let tag = self.checked(command.tag().map_err(NotPostgres::from))?.to_owned();
                    result = Some(Ok(Completed { value: value.take(), tag }));
                }
                Message::ErrorResponse(response) => match self.checked(message::error(&response))? {
                    error if error.is_fatal => return Err(self.failure(&error)),
                    // An implicit commit can fail after the statement was completed.
                    error => result = Some(Err(error)),
                },
                Message::ReadyForQuery(_) => return result.ok_or_else(out_of_order),
                _ => return Err(out_of_order()),
            }
        }
    }

    /// Executes a statement that has no parameters, and is not expected to fail.
    pub(super) async fn execute(&mut self, sql: &str) -> Result<Completed, Failure> {
        self.try_execute(sql, &[]).await?.map_err(|error| self.failure(&error))
    }

    pub(super) fn failure(&self, SqlError { code, message, .. }: &SqlError) -> Failure {
        let message = excerpt(message);
        if REJECTIONS.iter().any(|start| code.starts_with(start)) {
            Failure::Rejected(format!("{} says: {message}", self.connection.server))
        } else {
            Failure::Unavailable(format!("PostgreSQL says: {message}"))
        }
    }

    async fn authenticate(&mut self, challenge: Message, settings: &PostgresSettings) -> Result<(), Failure> {
        let server = self.connection.server;
        let password = settings.password.as_deref().map(str::as_bytes);
        let password = password.ok_or_else(|| Failure::Rejected(format!("{server} asks for a `password`")));
        let answer = match challenge {
            Message::AuthenticationCleartextPassword => password?.to_vec(),
            Message::AuthenticationMd5Password(md5) => {
                md5_hash(settings.user.as_bytes(), password?, md5.salt()).into_bytes()
            }
            Message::AuthenticationSasl(sasl) if offers_scram(&sasl) => return self.scram(password?).await,
            _ => {
                let known = "trust, password, md5 and scram-sha-256";
                return Err(Failure::Rejected(format!(
                    "{server} asks for another authentication than {known}"
                )));
            }
        };
        self.send(|request| frontend::password_message(&answer, request)).await
    }

    /// The nonce is random. In a simulated run, it comes from the seed like all randomness of a traced program.
    async fn scram(&mut self, password: &[u8]) -> Result<(), Failure> {
        let invalid = Failure::Rejected(format!(
            "{} sends an invalid message of {SCRAM_SHA_256}",
            self.connection.server
        ));
        let mut scram = ScramSha256::new(password, ChannelBinding::unsupported());
        self.send(|request| frontend::sasl_initial_response(SCRAM_SHA_256, scram.message(), request)).await?;
        let Message::AuthenticationSaslContinue(challenge) = self.next_of_startup().await? else {
            return Err(invalid);
        };
        scram.update(challenge.data()).map_err(|_| invalid.clone())?;
        self.send(|request| frontend::sasl_response(scram.message(), request)).await?;
        let Message::AuthenticationSaslFinal(signature) = self.next_of_startup().await? else {
            return Err(invalid);
        };
        scram.finish(signature.data()).map_err(|_| invalid)
    }

    /// The next message before the first statement. It is not an error.
    async fn next_of_startup(&mut self) -> Result<Message, Failure> {
        match self.receive().await? {
            Message::ErrorResponse(response) => Err(self.failure(&self.checked(message::error(&response))?)),
            message => Ok(message),
        }
    }

    async fn send(&mut self, encode: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> Result<(), Failure> {
        let mut request = BytesMut::new();
        encode(&mut request)
            .map_err(|error| Failure::Rejected(format!("a request cannot be encoded: {error}")))?;
        self.connection.send(&request).await
    }

    /// The next message, without those that the server may send at any time.
    async fn receive(&mut self) -> Result<Message, Failure> {
        loop {
            match self.connection.receive(message::parse).await? {
                Message::NoticeResponse(_)
                | Message::NotificationResponse(_)
                | Message::ParameterStatus(_) => {}
                message => return Ok(message),
            }
        }
    }

    fn checked<T>(&self, parsed: Result<T, NotPostgres>) -> Result<T, Failure> {
        parsed.map_err(|error| Failure::Rejected(format!("{}: {error}", self.connection.server)))
    }
}

fn offers_scram(sasl: &AuthenticationSaslBody) -> bool {
    sasl.mechanisms().any(|mechanism| Ok(mechanism == SCRAM_SHA_256)).unwrap_or(false)
}

fn out_of_order() -> Failure {
    Failure::Unavailable("unexpected reply: its messages are out of order".to_owned())
}
