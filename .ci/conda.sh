# shellcheck shell=bash
# Use it with `source`, in the repository's root.

# find_or_install PROGRAM VERSION: if the program is missing and micromamba is not, installs the
# package of that name from conda-forge into target/conda, and adds it to PATH.
find_or_install() {
    local prefix=$PWD/target/conda/$1-$2
    PATH=$PATH:$prefix/bin
    if ! command -v "$1" >/dev/null && command -v micromamba >/dev/null; then
        rm -rf "$prefix"
        micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "$1=$2"
    fi
}
