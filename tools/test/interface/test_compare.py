"""Runs the installed rustdoc on small crates, and checks which changes are reported.

rustdoc's JSON is unstable, so `.ci/interface` runs these tests before it trusts the comparison.
"""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from compare import Comparison
from rustdoc import Workspace

# Each case is a module of the crate `outer`: its old text, its new text, and a part of the report.
BREAKING = {
    "new_field": ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, pub b: u8 }", "{a, b}"),
    "new_private_field": ("pub struct S(pub u8);", "pub struct S(pub u8, u8);", "has only the"),
    "field_type": ("pub struct S(pub u8);", "pub struct S(pub u16);", "S.0 has changed"),
    "new_variant": ("pub enum E { A }", "pub enum E { A, B }", "only the variants A, B"),
    "variant_field": ("pub enum E { A {} }", "pub enum E { A { b: u8 } }", "E::A has changed"),
    "discriminant": ("pub enum E { A, B }", "pub enum E { B, A }", "casts to"),
    "non_exhaustive": ("pub struct S;", "#[non_exhaustive] pub struct S;", "has only the"),
    "private": ("pub fn f() {}", "pub(crate) fn f() {}", "f is gone"),
    "hidden": ("#[doc(hidden)] pub fn f() {}", "", "f is gone"),
    "argument": ("pub fn f(_: u8) {}", "pub fn f(_: u16) {}", "now: fn(u16)"),
    "result": ("pub fn f() -> u8 { 0 }", "pub async fn f() -> u8 { 0 }", "Future<Output = u8>"),
    "constness": ("pub const fn f() {}", "pub fn f() {}", "was: const"),
    "constant": ("pub const C: u8 = 0;", "pub const C: u16 = 0;", "now: u16"),
    "bound": ("pub fn f<T>(_: T) {}", "pub fn f<T: Copy>(_: T) {}", "now requires T1: "),
    "sized": ("pub fn f<T: ?Sized>(_: &T) {}", "pub fn f<T>(_: &T) {}", "was: T1: ?"),
    "alias": ("pub type A = u8;", "pub type A = u16;", "now: u16"),
    "parameter": ("pub struct S(u8);", "pub struct S<T>(T);", "now requires an argument"),
    "method": ("pub struct S; impl S { pub fn f() {} }", "pub struct S;", "S::f is gone"),
    "derive": ("#[derive(Clone)] pub struct S;", "pub struct S;", "Clone for"),
    "auto_trait": ("pub struct S(u8);", "pub struct S(std::rc::Rc<u8>);", "Send for"),
    "required_method": ("pub trait T {}", "pub trait T { fn f(); }", "to define f"),
    "default_method": ("pub trait T { fn f() {} }", "pub trait T { fn f(); }", "to define f"),
    "required_constant": ("pub trait T {}", "pub trait T { const C: u8; }", "to define C"),
    "supertrait": ("pub trait T {}", "pub trait T: Send {}", "supertraits"),
    "dyn_trait": ("pub trait T {}", "pub trait T { fn f<A>(&self) {} }", "with dyn"),
    "blanket": ("pub trait T {} impl<A: Copy> T for A {}", "pub trait T {}", "for T1 is gone"),
    "reexport": ("pub use inner::Kept;", "", "Kept is gone"),
    "glob": ("pub use inner::shrinks::*;", "pub use inner::shrinks::*;", "lost is gone"),
    "reexported_field": ("pub use inner::Grows;", "pub use inner::Grows;", "{a, b}"),
    "copy": ("pub use inner::Kept;", "pub struct Kept;", "no longer the same as inner::Kept"),
    "foreign": ("pub use std::fmt::Error;", "pub use std::io::Error;", "no longer the same"),
    "captures": (
        "pub fn f(_: &u8) -> impl Copy + use<> {}",
        "pub fn f(_: &u8) -> impl Copy {}",
        "use<>",
    ),
    "captures_more": (
        "pub fn f<'a>(_: &'a u8) -> Option<impl Copy + use<>> { Some(0) }",
        "pub fn f<'a>(_: &'a u8) -> Option<impl Copy + use<'a>> { Some(0) }",
        "use<>",
    ),
    "static_argument": (
        "pub struct L<'a>(&'a u8); pub fn f(_: L<'_>) {}",
        "pub struct L<'a>(&'a u8); pub fn f(_: L<'static>) {}",
        "L<'static>",
    ),
    "static_alias": (
        "pub type L<'a> = &'a u8; pub fn f(_: L<'_>) {}",
        "pub type L<'a> = &'a u8; pub fn f(_: L<'static>) {}",
        "&'static u8",
    ),
    "static_dyn": (
        "pub fn f(_: Box<dyn Fn() + '_>) {}",
        "pub fn f(_: Box<dyn Fn() + 'static>) {}",
        "+ '_",
    ),
    "implied_static_dyn": (
        "pub fn f(_: Box<dyn Fn() + '_>) {}",
        "pub fn f(_: Box<dyn Fn()>) {}",
        "+ '_",
    ),
    "borrowed_static_dyn": (
        "pub fn f(_: &dyn Send) {}",
        "pub fn f(_: &(dyn Send + 'static)) {}",
        "was: fn(&dyn",
    ),
    "borrowed_result": (
        "pub fn f(_: &u8) -> &'static u8 { &0 }",
        "pub fn f(_: &u8) -> &u8 { &0 }",
        "'static",
    ),
    "unsafe_trait": ("pub trait T {}", "pub unsafe trait T {}", "was: safe"),
    "mutable_static": ("pub static S: u8 = 0;", "pub static mut S: u8 = 0;", "was: immutable"),
    "drop": (
        "pub struct S { pub a: String }",
        "pub struct S { pub a: String } impl Drop for S { fn drop(&mut self) {} }",
        "moved out",
    ),
    "enum_drop": (
        "pub enum E { A(String) }",
        "pub enum E { A(String) } impl Drop for E { fn drop(&mut self) {} }",
        "moved out",
    ),
    "tuple_alias": ("pub struct S(pub u8);", "pub struct N(pub u8); pub type S = N;", "construct"),
    "unit_alias": ("pub struct S;", "pub struct N; pub type S = N;", "constructor"),
    "unsized_struct": ("pub struct S([u8; 1]);", "pub struct S([u8]);", "was: is Sized"),
    "lost_bound": ("pub fn f() -> impl Copy + Send {}", "pub fn f() -> impl Copy {}", "Send"),
    "trait_result": (
        "pub trait T { fn f() -> impl Copy; }",
        "pub trait T { fn f() -> impl Copy + Send; }",
        "T::f has changed",
    ),
    "default_for_function": (
        "pub struct S(u8); impl S { pub fn f() {} }",
        "pub struct S<T = u8>(T); impl<T> S<T> { pub fn f() {} }",
        "S::f",
    ),
    "open_repr": (
        "#[non_exhaustive] #[repr(u8)] pub enum E { A, B }",
        "#[non_exhaustive] #[repr(u8)] pub enum E { A, C, B }",
        "casts to",
    ),
    "open_numbered": (
        "#[non_exhaustive] pub enum E { A = 1 }",
        "#[non_exhaustive] pub enum E { A = 2 }",
        "casts to",
    ),
}

COMPATIBLE = {
    "additions": ("pub struct S;", "#[derive(Clone)] pub struct S; impl S { pub fn f() {} }"),
    "closed_struct": ("pub struct S { a: u8 }", "pub struct S { a: u8, pub b: u8 }"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    "middle_variant": (
        "#[non_exhaustive] pub enum E { A, B }",
        "#[non_exhaustive] pub enum E { A, C, B }",
    ),
    "data_variant": (
        "#[non_exhaustive] pub enum E { A }",
        "#[non_exhaustive] pub enum E { A, B(u8) }",
    ),
    "result_bound": ("pub fn f() -> impl Copy {}", "pub fn f() -> impl Copy + Send {}"),
    "no_capture": ("pub fn f(_: &u8) -> impl Copy {}", "pub fn f(_: &u8) -> impl Copy + use<> {}"),
    "future": (
        "pub async fn f() -> u8 { 0 }",
        "pub fn f() -> impl Future<Output = u8> + Send { async { 0 } }",
    ),
    "static_result": ("pub fn f(_: &u8) -> &u8 { &0 }", "pub fn f(_: &u8) -> &'static u8 { &0 }"),
    "written_static": ("pub fn f(_: Box<dyn Send>) {}", "pub fn f(_: Box<dyn Send + 'static>) {}"),
    "private_drop": (
        "pub struct S(u8);",
        "pub struct S(u8); impl Drop for S { fn drop(&mut self) {} }",
    ),
    "provided_method": ("pub trait T {}", "pub trait T { fn f(&self) {} }"),
    "relaxed_bound": ("pub fn f<T: Copy>(_: T) {}", "pub fn f<T>(_: T) {}"),
    "spelling": (
        "pub fn f<A: Copy>(a: A, b: &u8) {}",
        "pub type Byte = u8; pub fn f<'x, B>(c: B, d: &'x Byte) where B: Copy {}",
    ),
    "self_type": (
        "pub struct S; impl S { pub fn f() -> S { S } }",
        "pub struct S; impl S { pub fn f() -> Self { S } }",
    ),
    "private_trait": ("pub struct S; trait T {} impl T for S {}", "pub struct S;"),
    "renamed": (
        "pub struct S {} pub fn f(_: S) {}",
        "pub struct New {} pub type S = New; pub fn f(_: New) {}",
    ),
    "moved": (
        "pub struct S; pub fn f(_: S) {}",
        "pub use inner::Moved as S; pub fn f(_: inner::Moved) {}",
    ),
}

INNER = (
    """mod private { pub struct Kept; pub struct Grows { pub a: u8 } }
    pub use private::*;
    pub mod shrinks { pub fn lost() {} }""",
    """mod renamed { pub struct Kept; pub struct Grows { pub a: u8, pub b: u8 } pub struct Moved; }
    pub use renamed::*;
    pub mod shrinks {}""",
)


def document(side: int) -> Workspace:
    cases = BREAKING | COMPATIBLE
    outer = "\n".join(f"pub mod {name} {{ {case[side]} }}" for name, case in cases.items())
    rustdoc = Path(__file__).resolve().with_name("rustdoc-json")
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "inner.rs").write_text(INNER[side])
        Path(directory, "outer.rs").write_text(outer)
        commands = [
            ["rustc", "inner.rs", "--emit=metadata", "--cap-lints=allow", "-o", "libinner.rmeta"],
            [str(rustdoc), "inner.rs"],
            [str(rustdoc), "outer.rs", "--extern=inner=libinner.rmeta"],
        ]
        for command in commands:
            subprocess.run(
                [*command, "--edition=2024", "--crate-type=lib"],
                cwd=directory,
                env=os.environ | {"RUSTDOC_JSON": directory},
                check=True,
            )
        return Workspace(Path(directory))


class Changes(unittest.TestCase):
    breaks: list[str]

    @classmethod
    def setUpClass(cls) -> None:
        cls.breaks = Comparison(document(0), document(1)).breaks(["outer"])

    def report(self, module: str) -> str:
        return "\n".join(text for text in self.breaks if text.startswith(f"outer::{module}::"))

    def test_breaking_changes_are_reported(self) -> None:
        for name, (_, _, expected) in BREAKING.items():
            with self.subTest(name):
                self.assertIn(expected, self.report(name))

    def test_compatible_changes_are_accepted(self) -> None:
        for name in COMPATIBLE:
            with self.subTest(name):
                self.assertEqual(self.report(name), "")


if __name__ == "__main__":
    unittest.main()
