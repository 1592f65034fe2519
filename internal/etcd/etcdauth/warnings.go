package etcdauth

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// AuthIsOff is the warning that explains what a cluster without auth means for its clients.
const AuthIsOff = "auth is off, so every certificate from the secret may read and write all keys, and change the membership. " +
	"Once each application has its login, run: elastic-etcd auth enable"

// Warnings returns the reasons why a client of this cluster could access keys outside its prefix.
func (c *Cluster) Warnings(auth Auth) (all []string) {
	if !auth.On {
		all = append(all, AuthIsOff)
	}
	for _, e := range accessDefects(c.Status.Cluster) {
		d, m := e.Defect, e.Members[0]
		fixedIn := cmp.Or(strings.Join(d.Fixed(), ", "), d.FixedMinor.String())
		all = append(all, fmt.Sprintf("etcd %s of member %q has a defect (%s, %s): %s. It is fixed in %s",
			m.Details.Version, m.Name, d.Name, d.Numbers(), d.Effect, fixedIn))
	}
	return all
}

// accessDefects returns the etcd defects that give a client of this cluster more access than its rights allow. Unlike
// Status.Exposures, it includes defects that are fixed only in a later minor version.
func accessDefects(c joiner.Cluster) (all []joiner.Exposure) {
	for _, d := range joiner.Defects() {
		affected := slices.DeleteFunc(slices.Clone(c.Members), func(m joiner.Member) bool {
			release, _ := joiner.ParseRelease(m.Details.Version) // an unknown release has no defect
			return !d.Affects(release)
		})
		if len(affected) > 0 && slices.Contains(d.During, joiner.DuringAccess) {
			all = append(all, joiner.Exposure{Defect: d, Members: affected})
		}
	}
	return all
}
