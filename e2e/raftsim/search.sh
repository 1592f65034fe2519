#!/bin/sh
# Usage: search.sh TEST SEED COUNT
# Plays COUNT histories from SEED on with the test program TEST, on all processors, and adds up the
# results. The parts do not depend on each other or on the machine. So a search that was interrupted
# can go on at the first seed of the part that is missing.
set -eu
program=$1 first=$2 count=$3 part=250000
end=$((first + count))

for seed in $(seq "$first" "$part" $((end - 1))); do
    echo "ELASTIC_ETCD_SEED=$seed ELASTIC_ETCD_HISTORIES=$((end - seed < part ? end - seed : part)) $program"
done | xargs -P "$(nproc)" -L 1 sh -c 'env "$@" -test.timeout 24h -test.v -test.run TestHistories 2>&1 || echo FAIL' sh |
    awk -v count="$count" -v start="$(date +%s)" '
        !/^(=== RUN|--- PASS|PASS)/ { sub(/^ *[a-z_]+\.go:[0-9]+: /, ""); print; fflush() }
        /^FAIL/ { failed = 1 }
        /^[0-9]+ histories, / { played += $1; broken += $(NF - 3); if ($(NF - 6) > states) states = $(NF - 6) }
        END {
            "date +%s" | getline now
            printf "in all: %d histories, %d a second, at least %d distinct states; %d broke a rule\n", played, played / (now - start + 1), states, broken
            exit failed || played != count
        }'
