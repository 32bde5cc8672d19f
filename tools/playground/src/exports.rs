//! The functions that the WebAssembly module exports.
//!
//! The page writes a request into the module's memory and reads the answer from it. Each request
//! and each answer has its own buffer. A pointer that belongs to no buffer is ignored, so a call
//! with a wrong pointer cannot damage the module's memory.

// The attribute `no_mangle` counts as unsafe. It only sets the names of the functions.
#![allow(unsafe_code)]

use std::cell::RefCell;

use crate::Session;

/// The maximum length of a request in bytes. The longest requests contain a link.
const MOST_BYTES: usize = 1 << 20;

#[derive(Default)]
struct Module {
    session: Option<Session>,
    buffers: Vec<Vec<u8>>,
}

thread_local! {
    static MODULE: RefCell<Module> = RefCell::default();
}

/// Returns the address of the first byte. Addresses in a WebAssembly module are 32 bits wide.
#[allow(clippy::cast_possible_truncation)]
fn address(buffer: &[u8]) -> u32 {
    buffer.as_ptr() as usize as u32
}

impl Module {
    fn keep(&mut self, buffer: Vec<u8>) -> u32 {
        let pointer = address(&buffer);
        self.buffers.push(buffer);
        pointer
    }

    fn find(&self, pointer: u32) -> Option<usize> {
        let mut buffers = self.buffers.iter();
        buffers.position(|buffer| address(buffer) == pointer)
    }
}

/// Creates a buffer for a request, and returns its address, or 0 if the request is too long.
#[cfg_attr(target_family = "wasm", unsafe(no_mangle))]
pub extern "C" fn allocate(length: u32) -> u32 {
    let length = length as usize;
    if length > MOST_BYTES {
        return 0;
    }
    // An empty buffer would not have a unique address.
    MODULE.with_borrow_mut(|module| module.keep(vec![0; length.max(1)]))
}

/// Frees the buffer at this address.
#[cfg_attr(target_family = "wasm", unsafe(no_mangle))]
pub extern "C" fn release(pointer: u32, _length: u32) {
    MODULE.with_borrow_mut(|module| {
        if let Some(place) = module.find(pointer) {
            module.buffers.swap_remove(place);
        }
    });
}

/// Answers the request that is stored at `pointer`. Returns the address of the answer in the upper
/// 32 bits and its length in the lower 32 bits. The page must release both buffers.
#[cfg_attr(target_family = "wasm", unsafe(no_mangle))]
pub extern "C" fn call(pointer: u32, length: u32) -> u64 {
    MODULE.with_borrow_mut(|module| {
        let request = module.find(pointer).map(|place| &module.buffers[place]);
        let request = request.and_then(|buffer| buffer.get(..length as usize));
        let answer = crate::answer(&mut module.session, request.unwrap_or_default());
        let length = answer.len() as u64;
        u64::from(module.keep(answer.into_bytes())) << 32 | length
    })
}
