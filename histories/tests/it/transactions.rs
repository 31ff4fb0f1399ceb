//! Compares the checker of transactions with searches through every order, over small random histories.

mod axioms;
mod axioms_of_registers;
mod blind_writes;
mod certificates;
mod formats;
mod history;
mod lists;
mod reading;
mod registers;
mod schedules;
