package target

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// obeys reports whether root may act on a setting of etcd.
func (t *Target) obeys(flag string) bool {
	v, _ := t.Etcd.Lookup(flag)
	return !v.Untrusted
}

// checkTrusted rejects settings of the unit that a non-root user may have written, unless a flag
// overrides them. They could make root write files, or read keys, at paths of that user's choice.
func (t *Target) checkTrusted(o settings.Options) error {
	peerFiles := o.Peer != (etcdapi.TLSFiles{}) // one flag replaces all three, see withPeerFiles
	var set []string
	for _, flag := range []struct {
		name       string
		overridden bool
	}{
		{"name", o.Given.Name}, {"initial-advertise-peer-urls", o.Given.PeerURLs}, {"data-dir", o.Given.DataDir}, {"wal-dir", o.Given.WALDir},
		{"peer-trusted-ca-file", peerFiles}, {"peer-cert-file", peerFiles}, {"peer-key-file", peerFiles},
	} {
		if !flag.overridden && !t.obeys(flag.name) {
			set = append(set, flag.name)
		}
	}
	if len(set) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd's --%s refused: a user other than root may have set it: %s, or give elastic-etcd -%s",
		strings.Join(set, ", --"), remedies(t.Unit.Strangers()), strings.Join(set, ", -")))
}
