#!/bin/sh
# Usage: search.sh TEST SEED COUNT
# Plays COUNT histories from SEED on with the test program TEST, on all processors, and adds up the
# results. The parts do not depend on each other or on the machine. So a search that was interrupted
# can go on at the first seed of the part that is missing.
set -eu
first=$2 count=$3 part=250000
end=$((first + count)) start=$(date +%s)

# The search takes hours. Meanwhile the sources may change, and TEST may be built again.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
cp "$1" "$work/test"
ELASTIC_ETCD_COMMIT=$(git describe --always --dirty 2>/dev/null || echo unknown)
export ELASTIC_ETCD_COMMIT

for seed in $(seq "$first" "$part" $((end - 1))); do
    echo "ELASTIC_ETCD_SEED=$seed ELASTIC_ETCD_HISTORIES=$((end - seed < part ? end - seed : part))"
done | xargs -P "$(nproc)" -L 1 sh -c 'env "$@" "$0" -test.timeout 24h -test.v -test.run TestHistories 2>&1 || echo FAIL' "$work/test" |
    grep --line-buffered -vE '^(=== RUN|--- PASS|PASS)' | sed -uE 's/^ *[a-z_]+\.go:[0-9]+: //' | tee "$work/log"

awk -v count="$count" -v seconds=$(($(date +%s) - start + 1)) '
    /^FAIL/ { failed = 1 }
    /^[0-9]+ histories, / { parts++; played += $1; broken += $(NF - 3); if ($(NF - 6) > states) states = $(NF - 6) }
    / reasons were reached/ { reasons = $3; sub(/.*\[/, ""); sub(/]/, ""); for (i = 1; i <= NF; i++) missed[$i]++ }
    END {
        reached = reasons
        for (r in missed) if (missed[r] == parts) reached--
        printf "in all, at commit %s: %d histories, %d a second, at least %d distinct states, %d of %d reasons; %d broke a rule\n",
            ENVIRON["ELASTIC_ETCD_COMMIT"], played, played / seconds, states, reached, reasons, broken
        exit failed || played != count
    }' "$work/log"
