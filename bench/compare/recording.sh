#!/bin/bash
# Measures what a recording costs: two servers on 127.0.0.1, one of which records, in alternation. Prints Markdown.
#
#   ZKLOAD=path [QUORATE=path] bench/compare/recording.sh [options]
#
#   ZKLOAD         the load generator with the modes run and wait; see bench/docs/zookeeper.md
#   QUORATE        the binary of the server; default: publishes the sources first
#   --shapes LIST  connections x outstanding (50x10)
#   --mixes LIST   of get,set,get90 (all)
#   --znodes N     znodes before the measurements (100000)
#   --bytes N      size of the recording (1073741824)
#   --seconds S    length of a measurement (4)     --warmup S   before each (1)
#   --rounds R     pairs of measurements (5)       --port P     the first of two ports (23200)
#   --work DIR     folder for the data (a new one in ${TMPDIR:-/tmp}, deleted at the end)
set -euo pipefail
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)

. "$here/figures.sh"

shapes=50x10 mixes=get,set,get90 znodes=100000 bytes=1073741824 seconds=4 warmup=1 rounds=5 port=23200 work=
while [ $# -gt 0 ]; do
    [ "$1" = --help ] && { sed -n '2,15p' "$0" | sed 's/^# \{0,1\}//'; exit 0; }
    [ $# -ge 2 ] || die "$1 needs a value"
    case $1 in
    --shapes | --mixes | --znodes | --bytes | --seconds | --warmup | --rounds | --port | --work) declare "${1#--}=$2" ;;
    *) die "unknown option $1 (try --help)" ;;
    esac
    shift 2
done
[ -x "${ZKLOAD:-}" ] || die "ZKLOAD must name the load generator"
mine=
[ -n "$work" ] || { work=$(mktemp -d "${TMPDIR:-/tmp}/quorate-recording.XXXXXX"); mine=$work; }
mkdir -p "$work"
results=$work/results
: >"$results"
publish

declare -A address serving
finish() {
    trap - EXIT
    for which in off on; do
        [ -z "${serving[$which]:-}" ] || { kill "${serving[$which]}" 2>/dev/null; wait "${serving[$which]}" || true; }
    done
    [ -z "$mine" ] || rm -rf "$mine"
}
trap finish EXIT
trap 'exit 130' INT TERM

for which in off on; do
    address[$which]=127.0.0.1:$port
    [ $which = on ] && size=$bytes || size=0
    "$QUORATE" serve --dataDir "$work/$which" --clientPort "$port" --maxClientCnxns 0 --set "quorate.recordingBytes=$size" \
        --log-level debug >"$work/$which.log" 2>&1 </dev/null &
    serving[$which]=$!
    port=$((port + 1))
    "$ZKLOAD" wait --servers "${address[$which]}" --seconds 60 >/dev/null || die "the server does not serve; see $work/$which.log"
    "$ZKLOAD" fill --servers "${address[$which]}" --znodes "$znodes" --root /fill >/dev/null
done

declare -A mix=([get]=get=100 [set]=set=100 [get90]=get=90,set=10)
# one on|off KEY: the figures of one run
one() {
    local shape=${2#* } json
    json=$("$ZKLOAD" run --servers "${address[$1]}" --server-pid "${serving[$1]}" --connections "${shape%x*}" --outstanding "${shape#*x}" \
        --mix "${mix[${2% *}]}" --seconds "$seconds" --warmup "$warmup" --size 100 --root /measured --json) || die "$2: errors or lost replies"
    note "${2/ /:} $1 $(field throughput "$json") $(field p50 "$json") $(field p99 "$json") $(costs "$json")"
}

for which in off on; do one $which "get90 50x10"; done   # the first use of the code
: >"$results"
for shape in ${shapes//,/ }; do
    for name in ${mixes//,/ }; do
        for round in $(seq "$rounds"); do
            # Each is first in every second round, since a machine can become slower or faster.
            [ $((round % 2)) = 1 ] && order="off on" || order="on off"
            for which in $order; do one "$which" "$name $shape"; done
        done
    done
done

# part KEY COLUMN: the recording server's value divided by the other one's, for each round
part() { paste -d' ' <(column "$1" on "$2") <(column "$1" off "$2") | awk 'NF == 2 && $2 { print $1 / $2 }'; }
echo "$(machine); $rounds pairs of $seconds s, $znodes znodes."
echo
echo "| requests | connections × outstanding | ops/s without | ops/s with recording | ratio | CPU µs/op without | with | ratio | others |"
echo "|---|---|---:|---:|---:|---:|---:|---:|---:|"
for shape in ${shapes//,/ }; do
    for name in ${mixes//,/ }; do
        key=$name:$shape
        echo "| $name | ${shape/x/ × } | $(column "$key" off 3 | stat %.0f) | $(column "$key" on 3 | stat %.0f) | **$(part "$key" 3 | spread %.3f)**" \
            "| $(column "$key" off 6 | stat %.2f) | $(column "$key" on 6 | stat %.2f) | $(part "$key" 6 | spread %.3f)" \
            "| $(awk -v k="$key" '$1 == k { print $7 }' "$results" | most) |"
    done
done
echo
sed -n 's/.*with an image of \([0-9]*\) bytes that took \([0-9.]*\) ms.*/\1 \2/p' "$work/on.log" | awk '
    { n++; if ($2 > most) { most = $2; size = $1 } sum += $2 }
    END { printf "%d images, on average %.1f ms; the longest took %.1f ms for %.0f MB.\n", n, sum / n, most, size / 1e6 }'
