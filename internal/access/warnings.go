package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// AuthIsOff says what that means for a client.
const AuthIsOff = "auth is off, so every certificate from the secret may read and write all keys, and change the members. Once each application has its login, run: elastic-etcd auth enable"

// Warnings returns why a client of this cluster could leave its prefix.
func (c *Cluster) Warnings(auth Auth) (all []string) {
	if !auth.On {
		all = append(all, AuthIsOff)
	}
	for _, e := range c.Status.Exposures() {
		if d := e.Defect; slices.Contains(d.During, joiner.DuringAccess) {
			m := e.Members[0]
			all = append(all, fmt.Sprintf("etcd %s of member %q has a defect (%s, %s): %s. It is fixed in %s", m.Details.Version, m.Name, d.Name, d.Numbers(), d.Effect, strings.Join(d.Fixed(), ", ")))
		}
	}
	return all
}
