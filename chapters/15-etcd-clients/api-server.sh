#!/usr/bin/env bash
# Runs Kubernetes' API server on the three members of page 15c, until you press Ctrl-C.
# It writes only the folder data/api-server, and the commands ./my-kubectl and ./my-etcdctl.
[ -n "${BASH_VERSION:-}" ] || exec bash "$0" "$@"
set -eu
fail() { echo "error: $*" >&2 && exit 1; }
is_open() { (: <>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
ask() { ./my-kubectl --request-timeout 5s get --raw "$1" >/dev/null 2>&1; }
store_answers() { ./my-etcdctl --command-timeout 10s get health >/dev/null 2>&1; }
no_store="your store does not answer at ports 7101 to 7103. Start it with: sh members.sh"

usage="usage: bash api-server.sh [PORT]    (the default port is 7443)"
port=${1:-7443}
case $port in -h | --help) echo "$usage" && exit ;; esac
[[ $# -le 1 && $port =~ ^[1-9][0-9]{0,4}$ && $port -le 65535 ]] || fail "$usage"
cd "$(dirname "$0")"
PATH=$PWD/target/kubernetes/bin:$PATH
folder=$PWD/data/api-server
members=http://127.0.0.1:7101,http://127.0.0.1:7102,http://127.0.0.1:7103

for program in kube-apiserver kubectl etcdctl; do
    command -v $program >/dev/null || fail "$program is neither in target/kubernetes/bin nor on your PATH"
done
! ps -p "$(cat "$folder/pid" 2>/dev/null)" -o args= 2>/dev/null | grep -q api-server.sh ||
    fail "this script is already running in another terminal"
! is_open "$port" || fail "port $port is taken. Choose another, as in: bash api-server.sh $((port + 1))"

# With an empty environment and a home of its own, a client cannot find any other cluster.
write_client() {
    printf '#!/usr/bin/env bash\nexec env -i %s"$@"\n' \
        "$(printf '%q ' "HOME=$folder" "PATH=$PATH" "TERM=${TERM:-dumb}" "EDITOR=${EDITOR:-}" "$@")" >"my-$1"
    chmod +x "my-$1"
    "./my-$1" --help >/dev/null || fail "$1 does not run without your settings. Put the program itself in target/kubernetes/bin"
}
umask 077
write_client etcdctl --endpoints $members
write_client kubectl --kubeconfig "$folder/config"
store_answers || fail "$no_store"

rm -rf "$folder" && mkdir -p "$folder" && echo $$ >"$folder/pid"
token=$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
echo "$token,you,1,system:masters" >"$folder/tokens"
cat >"$folder/config" <<END
apiVersion: v1
kind: Config
clusters: [{name: book, cluster: {server: "https://127.0.0.1:$port", certificate-authority: apiserver.crt}}]
users: [{name: you, user: {token: "$token"}}]
contexts: [{name: book, context: {cluster: book, user: you, namespace: default}}]
current-context: book
END

# The server has nothing to save, and a polite stop would wait a minute for its watches.
trap '{ kill -9 $(jobs -p) && wait; } 2>/dev/null || true' EXIT
trap 'exit 130' INT
echo "starting the API server"
# It makes its own certificate and key. The page explains what the last four options switch off.
kube-apiserver --etcd-servers $members \
    --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$port" --cert-dir "$folder" \
    --token-auth-file "$folder/tokens" --authorization-mode RBAC --service-cluster-ip-range 10.0.0.0/24 \
    --service-account-issuer https://localhost --service-account-{,signing-}key-file="$folder/apiserver.key" \
    --watch-cache=false --endpoint-reconciler-type none --event-ttl 0 --etcd-compaction-interval 0 \
    >"$folder/log" 2>&1 &
server=$!

until is_open "$port" && ask /readyz && ask /api/v1/namespaces/default; do
    store_answers || fail "$no_store"
    kill -0 $server 2>/dev/null || fail "the API server could not start; see data/api-server/log"
    [ $SECONDS -lt 300 ] || fail "the API server is not ready after five minutes; see data/api-server/log"
    sleep 1
done
echo "its log is data/api-server/log"
echo "harmless errors in that log: Maintenance/Status, createTransport, and those that occur only at the start"
echo "ready: use ./my-kubectl in another terminal"

store=up
while sleep 3 && kill -0 $server 2>/dev/null; do
    before=$store
    if store_answers; then store=up; else store=down; fi
    case $before-$store in
    up-down) echo "waiting: $no_store" ;;
    down-up) echo "your store is back" ;;
    esac
done 2>/dev/null
fail "the API server has stopped; see data/api-server/log"
