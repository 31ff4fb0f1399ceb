//! What `TCP_INFO` tells about a socket. There is no congestion control, so its figures are those of a new connection.

use std::mem::offset_of;

use libc::tcp_info;

use super::socket::{SocketRef, State};

pub(super) const MTU: u16 = 1_500;
pub(super) const SEGMENT_BYTES: u16 = 1_448;

const ROUND_TRIP_US: u32 = 800;
const RETRANSMISSION_TIMEOUT_US: u32 = 204_000;
pub(super) const WINDOW_SEGMENTS: u32 = 10;

/// With the kernel's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TcpState {
    Established = 1,
    SynSent = 2,
    FinWait2 = 5,
    Close = 7,
    CloseWait = 8,
    Listen = 10,
}

impl SocketRef {
    /// Linux has such a state for UDP too.
    pub(super) fn tcp_state(&self) -> TcpState {
        match &self.get().state {
            State::Listening(_) => TcpState::Listen,
            State::Stream(stream) => stream.state(),
            State::Datagrams(_) if self.peer().is_some() => TcpState::Established,
            State::Datagrams(_) | State::Unconnected | State::Closed => TcpState::Close,
        }
    }

    pub(super) fn tcp_info(&self) -> Vec<u8> {
        let unacknowledged = self.unacknowledged_bytes().div_ceil(SEGMENT_BYTES.into());
        let fields = [
            (offset_of!(tcp_info, tcpi_rto), RETRANSMISSION_TIMEOUT_US),
            (offset_of!(tcp_info, tcpi_snd_mss), SEGMENT_BYTES.into()),
            (offset_of!(tcp_info, tcpi_rcv_mss), SEGMENT_BYTES.into()),
            (offset_of!(tcp_info, tcpi_unacked), unacknowledged as u32),
            (offset_of!(tcp_info, tcpi_pmtu), MTU.into()),
            (offset_of!(tcp_info, tcpi_rtt), ROUND_TRIP_US),
            (offset_of!(tcp_info, tcpi_snd_cwnd), WINDOW_SEGMENTS),
        ];
        let mut info = vec![0; size_of::<tcp_info>()];
        info[offset_of!(tcp_info, tcpi_state)] = self.tcp_state() as u8;
        for (offset, value) in fields {
            info[offset..][..size_of::<u32>()].copy_from_slice(&value.to_ne_bytes());
        }
        info
    }
}
