# shellcheck shell=bash disable=SC2034 # The scripts that source this file use its variables.
# Functions for the suites. Use it with `source`, in the repository's root.
# It is an input of every suite, so put what only a few of them need elsewhere.

source tools/skip.sh

# The start of the whole run, in seconds since 1970.
export CI_START=${CI_START:-$(date +%s)}

products=(raft-kernel raft-node raft-kv raft-kv-server raft-kv-store raft-kv-gossip)
cross_targets=(x86_64-pc-windows-msvc aarch64-apple-darwin)
# Another selection would give the libraries other features, and compile them again.
course=(-p my-raft -p course-api -p course-grader -p course-host -p course-kernel)
# The options with which `cargo test-all` selects its packages.
read -ra test_all <<<"$(sed -n 's/^test-all = "test \(.*\)"/\1/p' .cargo/config.toml)"

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

step() {
    printf '\n== %s%s (at %s)\n' "${CI_SUITE:+$CI_SUITE: }" "$*" "$(minutes $(($(date +%s) - CI_START)))"
}

# contains WORD WORDS...
contains() {
    local word
    for word in "${@:2}"; do
        [ "$word" != "$1" ] || return 0
    done
    return 1
}

# needs PROGRAM...: skips the rest of the suite if one of them is missing.
needs() {
    local program
    for program in "$@"; do
        command -v "$program" >/dev/null && continue
        skip_check "the rest of $CI_SUITE" "there is no $program"
        exit 0
    done
}

# Installs the Debian packages that are missing, and fails if apt does. Without root or apt, it does
# nothing, and the steps that need the packages call `skip_check`.
install_packages() {
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 0
    local package missing=()
    for package in "$@"; do
        [ "$(dpkg-query --show --showformat '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] ||
            missing+=("$package")
    done
    [ ${#missing[@]} != 0 ] || return 0
    apt-get -q update && DEBIAN_FRONTEND=noninteractive apt-get -qy -o DPkg::Lock::Timeout=300 \
        install --no-install-recommends "${missing[@]}"
}

# keep_going COMMAND...: if the command fails, so does the suite, but its other tests still run.
keep_going() { "$@" || trap 'exit 1' EXIT; }

# Enables the tests that run the previous release and this one in the same cluster.
export_release() {
    if [ "$(git rev-parse --is-shallow-repository)" = false ]; then
        PREVIOUS_RELEASE=$(.ci/previous-release)
        export PREVIOUS_RELEASE
    else
        skip_check "the previous release" "the git history is missing"
    fi
}

# Enables the tests that exchange data with a real etcd. They need its etcdctl and etcdutl too.
export_recent_etcd() {
    local etcd
    etcd=$(.ci/recent-etcd target/recent-etcd)
    [ -z "$etcd" ] || export RECENT_ETCD=$etcd
}

# Makes a release's archive with these arguments, and uses it outside the checkout.
check_archive() {
    local archive
    archive=$(tools/release/make --out target/lanes/archives "$@")
    tools/release/check "$archive"
}

# The grader starts Python for every check. pyenv adds a shell script to each start, and builds its
# interpreters without profile-guided optimisation.
use_fast_python() {
    if [[ $(command -v python3) =~ /shims/|pyenv ]] && /usr/bin/python3 -c 'import ensurepip, tomllib' 2>/dev/null; then
        mkdir -p target/system-python
        ln -sf /usr/bin/python3 target/system-python/python3
        PATH=$PWD/target/system-python:$PATH
    fi
    # With this variable, each start would compile the course's library again.
    unset PYTHONDONTWRITEBYTECODE
}
