package risk

import (
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

func deadGateways(f Facts) []Risk { return OfGateways(f.Status, f.DeadGateways) }

// OfGateways returns a risk for each result of Host.DeadGateways.
func OfGateways(s joiner.Status, dead map[joiner.ID]string) (risks []Risk) {
	for _, m := range s.Cluster.Members {
		if why, isDead := dead[m.ID]; isDead {
			risks = append(risks, aboutMember(m, GatewayDead, Now, fmt.Sprintf("the JSON gateway of %s does not work, so Patroni cannot use that member: %s", named(m), why),
				"on its host, correct enable-grpc-gateway, the proxy variables or the certificate of etcd, and run: elastic-etcd restart"))
		}
	}
	return risks
}
