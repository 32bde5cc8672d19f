//! Parses the bank's three commands. To connect it:
//!
//! 1. In `main.rs`, add `pub mod order;`.
//! 2. In `cli.rs`, add a variant to `enum Command`:
//!
//!    ```text
//!    #[command(flatten)]
//!    Bank(super::order::OrderCommand),
//!    ```
//!
//! 3. In `cli::run`, add an arm to the `match`:
//!
//!    ```text
//!    Command::Bank(command) => {
//!        let (nodes, order) = command.into_parts();
//!        todo!("send {order:?} to {nodes:?}")
//!    }
//!    ```
//!
//! You may change anything here, as long as the command line stays the same.

use std::net::{AddrParseError, SocketAddr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The number of an account.
pub type Account = u32;

/// What a customer asks of the bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// Pay money into an account.
    Deposit { id: u64, to: Account, amount: u64 },
    /// Move money between accounts.
    Transfer {
        id: u64,
        from: Account,
        to: Account,
        amount: u64,
    },
    /// Report what an account holds.
    Balance { account: Account },
}

/// An order, as it is typed.
#[derive(clap::Subcommand)]
pub enum OrderCommand {
    /// Pay AMOUNT into an account, through NODES
    Deposit {
        nodes: Nodes,
        #[arg(long)]
        id: u64,
        #[arg(long, value_name = "ACCOUNT")]
        to: Account,
        amount: u64,
    },
    /// Move AMOUNT between accounts, through NODES
    Transfer {
        nodes: Nodes,
        #[arg(long)]
        id: u64,
        #[arg(long, value_name = "ACCOUNT")]
        from: Account,
        #[arg(long, value_name = "ACCOUNT")]
        to: Account,
        amount: u64,
    },
    /// Show the balance of ACCOUNT, through NODES
    Balance { nodes: Nodes, account: Account },
}

impl OrderCommand {
    /// Returns the addresses, of which there is at least one, and the order.
    pub fn into_parts(self) -> (Vec<SocketAddr>, Order) {
        match self {
            Self::Deposit {
                nodes,
                id,
                to,
                amount,
            } => (nodes.0, Order::Deposit { id, to, amount }),
            Self::Transfer {
                nodes,
                id,
                from,
                to,
                amount,
            } => (
                nodes.0,
                Order::Transfer {
                    id,
                    from,
                    to,
                    amount,
                },
            ),
            Self::Balance { nodes, account } => (nodes.0, Order::Balance { account }),
        }
    }
}

/// One or more addresses, separated by commas.
#[derive(Clone)]
pub struct Nodes(Vec<SocketAddr>);

impl FromStr for Nodes {
    type Err = AddrParseError;

    fn from_str(list: &str) -> Result<Self, Self::Err> {
        let addresses: Result<_, _> = list.split(',').map(str::parse).collect();
        addresses.map(Nodes)
    }
}
