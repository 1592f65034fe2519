//go:build long

package life

import (
	"cmp"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSystemdWholeLife takes every kind through all steps, once for each of ELASTIC_ETCD_LIFE_SEEDS. A seed chooses
// the order of the steps, and the hosts that they affect. ELASTIC_ETCD_LIFE_STEPS names the steps instead.
func TestSystemdWholeLife(t *testing.T) {
	slots.Parallel(t)
	for number := range strings.SplitSeq(cmp.Or(os.Getenv("ELASTIC_ETCD_LIFE_SEEDS"), "1,2,3"), ",") {
		seed, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			t.Fatalf("ELASTIC_ETCD_LIFE_SEEDS: %v", err)
		}

		for i, k := range kinds {
			t.Run(k.name+"/"+number, func(t *testing.T) {
				story := shuffledSteps(k, rand.New(rand.NewPCG(seed, uint64(i))))
				if given := os.Getenv("ELASTIC_ETCD_LIFE_STEPS"); given != "" {
					story = strings.Split(given, ",")
				}

				t.Logf("to repeat this: make life KIND=%s SEED=%d STEPS=%s", k.name, seed, strings.Join(story, ","))
				live(t, k.name, seed, story...)
			})
		}
	}
}

// shuffledSteps returns the names of all steps of a kind in a random order, except that a cluster grows before it
// shrinks, and that detach stays last.
func shuffledSteps(k kind, random *rand.Rand) (names []string) {
	for _, s := range steps {
		if k.has(s) && !s.isFinal {
			names = append(names, s.name)
		}
	}

	shuffled := len(names)
	if names[shuffled-1] == "detach" {
		shuffled--
	}

	swap := func(i, j int) { names[i], names[j] = names[j], names[i] }
	random.Shuffle(shuffled, swap)
	if grow, shrink := slices.Index(names, "grow"), slices.Index(names, "shrink"); shrink >= 0 && shrink < grow {
		swap(grow, shrink)
	}
	return names
}
