# shellcheck shell=bash
# Functions for .ci/run and its lanes. Use it with `source`, in the repository's root.

source tools/skip.sh

# The start of the whole run, in seconds since 1970.
export CI_START=${CI_START:-$(date +%s)}

# shellcheck disable=SC2034 # The scripts that source this file use it.
products=(raft-kernel raft-node raft-kv raft-kv-server raft-kv-store raft-kv-gossip)
# shellcheck disable=SC2034
cross_targets=(x86_64-pc-windows-msvc aarch64-apple-darwin)

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

step() {
    printf '\n== %s%s (at %s)\n' "${CI_LANE:+$CI_LANE: }" "$*" "$(minutes $(($(date +%s) - CI_START)))"
}

# contains WORD WORDS...
contains() {
    local word
    for word in "${@:2}"; do
        [ "$word" != "$1" ] || return 0
    done
    return 1
}

# Whether one of the given lanes is part of this run.
is_selected() {
    local lane
    for lane in "$@"; do
        [[ " ${CI_LANES:-} " != *" $lane "* ]] || return 0
    done
    return 1
}

# Whether this run checks everything, and not a sample.
is_exhaustive() { [ "${CI_ALL:-}" = 1 ]; }

# Prints the paths that differ from those of a commit, including uncommitted and new files.
changed_paths() {
    git -c core.quotePath=false diff --name-only --no-renames "$1" --
    git -c core.quotePath=false ls-files --others --exclude-standard
}

# has_changed PATHS...: whether the last commits touched one of these files or folders.
has_changed() {
    ! git diff --quiet "$CI_BASE" -- "$@" || [ -n "$(git ls-files --others --exclude-standard -- "$@")" ]
}

# sample COUNT WORDS...: prints COUNT of the words. Which ones depends only on CI_SEED.
sample() {
    local word
    for word in "${@:2}"; do
        echo "$(git hash-object --stdin <<<"$CI_SEED $word") $word"
    done | sort | sed -n "1,$1s/^[^ ]* //p"
}

# Each of these steps spends minutes on a build of its own.
slow_steps=(documentation fuzz-targets labs node-simulator packages simulator)

# is_due STEP PATHS...: whether one of `slow_steps` runs. It does if its paths have changed, or
# if the sample picks it.
is_due() {
    if is_exhaustive || has_changed "${@:2}" || [ "$(sample 1 "${slow_steps[@]}")" = "$1" ]; then
        return 0
    fi
    echo "The sample leaves out the step \"$1\", whose files have not changed. --all runs it."
    return 1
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

# export_release VARIABLE previous|older|oldest [COMMIT]: enables the tests that run that release
# and this one in the same cluster.
export_release() {
    local program
    if [ "$(git rev-parse --is-shallow-repository)" = false ]; then
        program=$(.ci/previous-release "${@:2}")
        export "$1=$program"
    else
        skip_check "the $2 release" "the git history is missing"
    fi
}

# Enables the tests that exchange data with a real etcd. They need its etcdctl and etcdutl too.
export_recent_etcd() {
    local etcd
    etcd=$(.ci/recent-etcd target/recent-etcd)
    [ -z "$etcd" ] || export RECENT_ETCD=$etcd
}

# The process ids of the commands in the background, until their results are known.
background_pids=

# start_background COMMAND...: runs a command or a function until it ends, or until this script does.
start_background() {
    # With job control, the command gets its own process group, so that all of it can be stopped.
    set -m
    "$@" </dev/null &
    background_pids+=" $!"
    set +m
    trap stop_background EXIT
}

stop_background() {
    local pid
    for pid in $background_pids; do
        kill -- "-$pid" 2>/dev/null || true
    done
}

# Waits for the commands in the background, and fails if one of them failed.
finish_background() {
    local pid result=0
    for pid in $background_pids; do
        wait "$pid" || result=$?
    done
    background_pids=
    return $result
}
