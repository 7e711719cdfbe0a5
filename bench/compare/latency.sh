#!/bin/bash
# Measures what a single client waits for: the machine itself, Quorate and the real ZooKeeper, in alternation. Prints Markdown.
#
#   ZKLOAD=path ZOOKEEPER=path [QUORATE=path] bench/compare/latency.sh [options]
#
#   ZKLOAD      the load generator with the modes run, churn, watch, sessions, limits and wait; see bench/docs/zookeeper.md
#   ZOOKEEPER   a script that starts and stops a real ZooKeeper: start DIR MEMBERS PORT, stop DIR, pids DIR, servers DIR
#   QUORATE     the binary to measure; default: publishes the sources first
#   PYTHON      an interpreter that has kazoo (/usr/bin/python3)
#
#   --parts LIST   of requests,watches,recipes,idle,ensemble (all)
#   --rounds R     pairs of measurements (3)       --seconds S   length of a measurement (2)
#   --warm S       mixed load after a start (20)   --port P      the first port (24000)
#   --work DIR     temporary folder (a new one in ${TMPDIR:-/tmp}, deleted at the end)
set -euo pipefail
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)
. "$here/figures.sh"

parts=requests,watches,recipes,idle,ensemble rounds=3 seconds=2 warm=20 port=24000 work=
while [ $# -gt 0 ]; do
    [ "$1" = --help ] && { sed -n '2,14p' "$0" | sed 's/^# \{0,1\}//'; exit 0; }
    [ $# -ge 2 ] || die "$1 needs a value"
    case $1 in
    --parts | --rounds | --seconds | --warm | --port | --work) declare "${1#--}=$2" ;;
    *) die "unknown option $1 (try --help)" ;;
    esac
    shift 2
done
prepare
publish
bench=$here/bin/Release/net10.0/Quorate.Bench.dll
! wants recipes || [ -f "$bench" ] || dotnet build "$here" -c Release -v q >&2

declare -A servers pids

# load q|z MODE ARGS: prints the JSON of the load generator. Errors or lost replies end the comparison.
load() {
    "$ZKLOAD" "$2" --servers "${servers[$1]}" --server-pid "${pids[$1]}" --seconds "$seconds" --warmup 0.5 --json "${@:3}" ||
        die "$(name_of "$1"): ${*:2}: errors or lost replies"
}

# start MEMBERS: starts both servers without data
start() {
    stop
    if [ "$1" = 1 ]; then
        "$QUORATE" serve --dataDir "$work/q" --clientPort "$port" --maxClientCnxns 0 >"$work/log" 2>&1 </dev/null &
    else
        "$QUORATE" ensemble --dir "$work/q" --members "$1" --port "$port" >"$work/log" 2>&1 </dev/null &
    fi
    pids[q]=$! servers[q]=$(seq -f '127.0.0.1:%g' -s, "$port" $((port + $1 - 1)))
    "$ZOOKEEPER" start "$work/z" "$1" $((port + 300)) >/dev/null
    pids[z]=$("$ZOOKEEPER" pids "$work/z") servers[z]=$("$ZOOKEEPER" servers "$work/z")
    for which in q z; do load $which wait --seconds 60 >/dev/null; done
}

warm_up() { for which in q z; do load $which run --connections 30 --mix get=40,set=40,multi=10,ephemeral=10 --seconds "$warm" >/dev/null; done; }

stop() {
    [ -z "${pids[q]:-}" ] || { kill "${pids[q]}"; wait "${pids[q]}" || true; }
    [ ! -d "$work/z" ] || "$ZOOKEEPER" stop "$work/z" >/dev/null
    rm -rf "$work/q" "$work/z"
    pids=()
}
trap 'stop; [ -z "$mine" ] || rm -rf "$mine"' EXIT
trap 'exit 130' INT TERM

# row KEY TITLE [FORMAT]
row() { echo "| $2 | $(column "$1" q 3 | stat "${3:-%.0f}") | $(column "$1" z 3 | stat "${3:-%.0f}") | $(ratios "$1" 3 | spread %.2f) |"; }

# compare KEY TITLE FIELD MODE ARGS: measures one field of the JSON in pairs, and prints its row
compare() {
    local json
    for _ in $(seq "$rounds"); do
        for which in q z; do
            json=$(load $which "${@:4}")
            note "$1 $which $(field "$3" "$json")"
        done
    done
    row "$1" "$2"
}

# limits: records the mean µs of an append with its flush, and of a round trip between two processes
limits() {
    local lines
    lines=$("$ZKLOAD" limits --dir "$work" --seconds 0.2 --json)
    note "flush - $(field mean "$(grep '"append","record":128,"batch":1,' <<<"$lines")")"
    note "echo - $(field us "$(grep '"echo","record":64,"batch":1,' <<<"$lines")")"
}

requests() {
    limits
    compare get "get, µs" mean run --connections 1 --mix get=100
    limits
    compare set "set, µs" mean run --connections 1 --mix set=100
    limits
    compare multi "multi of four sets, µs" mean run --connections 1 --mix multi=100
    for clients in 1 50; do
        compare churn$clients "connect, create an ephemeral, close, $clients at once, per second" cycles_per_s churn --connections $clients
    done
}

watches() {
    for count in 1000 5000; do compare watch$count "last of $count notifications, µs" p50 watch --watchers $count --events 10 --seconds 30; done
}

recipes() {
    local client
    for _ in $(seq "$rounds"); do
        for which in q z; do
            # The loops are too short for the second tier of the compiler.
            DOTNET_TieredCompilation=0 dotnet "$bench" recipes "${servers[$which]#*:}" | sed "s/ /.NET $which /" >>"$results"
            "${PYTHON:-/usr/bin/python3}" "$here/python/recipe_latency.py" "${servers[$which]#*:}" | sed "s/ /kazoo $which /" >>"$results"
        done
    done
    for client in .NET kazoo; do
        row "lock$client" "$client: release of a lock to the next holder, µs"
        row "service$client" "$client: registration to the first call, µs"
        row "leader$client" "$client: death of a leader to the next, with a timeout of 4 s, µs"
    done
}

# idle: measures once, on new processes, since neither server returns its memory at once
idle() {
    local json length=20
    start 1
    for which in q z; do
        json=$(load $which sessions --connections 10000 --seconds $length)
        note "cpu $which $(field idle_server_cpu_s "$json" | awk -v s=$length '{ print 100 * $1 / s }')"
        note "memory $which $(($(field server_rss_kb "$json") / 1024))"
    done
    row cpu "10,000 idle sessions, % of a core" %.1f
    row memory "10,000 idle sessions, MiB"
}

ensemble() {
    local role server
    start 3
    warm_up
    local -A all=([q]=${servers[q]} [z]=${servers[z]})
    for role in leader follower; do
        for which in q z; do
            for server in ${all[$which]//,/ }; do [ "$(mode_of "$server")" != $role ] || servers[$which]=$server; done
        done
        compare $role "set, three members, client of a $role, µs" mean run --connections 1 --mix set=100
    done
}

echo "$(machine), $("$QUORATE" --version | head -1)."
echo
echo "| | Quorate | ZooKeeper | ratio |"
echo "|---|---:|---:|---:|"
if wants requests || wants watches || wants recipes; then
    start 1
    warm_up
fi
for part in requests watches recipes idle ensemble; do
    if wants $part; then $part; fi
done
if wants requests; then
    echo
    echo "The machine: an append with its flush $(column flush - 3 | spread %.0f) µs, a round trip $(column echo - 3 | spread %.0f) µs."
fi
