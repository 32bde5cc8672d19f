//! A program written against the release. If it does not compile, a change has broken the public
//! interface: undo that change instead of editing this program. Nothing here runs.
//!
//! The submodules were generated from the release's `rustdoc --output-format json`. They use every
//! public type, trait, function and constant, except for the gRPC clients and servers of `tonic`.
#![allow(dead_code, deprecated, unused, clippy::all, clippy::pedantic)]

/// Gives the macros below a `Self`. `N` distinguishes blocks that have different bounds.
trait Released<const N: u8 = 0> {
    async fn uses();
}

/// Stands for a value of any type.
fn any<T>() -> T {
    unreachable!()
}

macro_rules! implements {
    ($($bound:tt)*) => {
        fn is_implemented<T: $($bound)*>() {}
        is_implemented::<Self>();
    };
}

/// Builds the struct, which fails if it has gained a field.
macro_rules! all_fields {
    ($($field:tt: $type:ty),* $(,)?) => {
        let _ = Self { $($field: any::<$type>()),* };
    };
}

/// Reads the public fields of a struct that may gain more.
macro_rules! some_fields {
    ($($field:tt: $type:ty),* $(,)?) => {
        $(let _: &$type = &any::<Self>().$field;)*
    };
}

/// Builds the variants of an enum that may gain more.
macro_rules! some_variants {
    ($($variant:ident $({ $($field:tt: $type:ty),* })?),* $(,)?) => {
        $(let _ = Self::$variant { $($($field: any::<$type>()),*)? };)*
    };
}

/// Also matches the enum without a wildcard, which fails if it has gained a variant.
macro_rules! all_variants {
    ($($variant:ident $({ $($field:tt: $type:ty),* })?),* $(,)?) => {
        some_variants!($($variant $({ $($field: $type),* })?),*);
        match any::<Self>() { $(Self::$variant { .. } => {})* }
    };
}

/// Calls a function: `call!(name[argument types] -> result type)`.
macro_rules! call {
    ($(<$owner:ty>::)? $($name:ident)::+ $(::<$($generic:ty),*>)? [$($argument:ty),*] $(-> $result:ty)?) => {
        let _ $(: $result)? = $(<$owner>::)? $($name)::+ $(::<$($generic),*>)? ($(any::<$argument>()),*);
    };
}

/// Like `call`, but awaits the result.
macro_rules! call_async {
    ($(<$owner:ty>::)? $($name:ident)::+ $(::<$($generic:ty),*>)? [$($argument:ty),*] $(-> $result:ty)?) => {
        let _ $(: $result)? = $(<$owner>::)? $($name)::+ $(::<$($generic),*>)? ($(any::<$argument>()),*).await;
    };
}

/// Builds a generated struct.
macro_rules! message {
    ($($name:ident)::+ { $($field:ident),* $(,)? }) => {
        let _ = $($name)::+ { $($field: super::any()),* };
    };
}

/// Matches a generated enum without a wildcard.
macro_rules! choice {
    ($name:ty { $($variant:ident),* $(,)? }) => {{
        type Choice = $name;
        match super::any::<Choice>() { $(Choice::$variant { .. } => {})* }
    }};
}

#[rustfmt::skip]
mod calculator;
#[rustfmt::skip]
mod clients;
#[rustfmt::skip]
mod gossip;
#[rustfmt::skip]
mod kernel;
#[rustfmt::skip]
mod messages;
#[rustfmt::skip]
mod node;
#[rustfmt::skip]
mod operations;
#[rustfmt::skip]
mod store;
