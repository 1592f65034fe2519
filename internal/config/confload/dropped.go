package confload

import (
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ignoreDropped stops using secrets that the cluster has dropped at the end of a rotation, as far as this host has
// recorded them. It returns an error if the secret file contains no other secret.
func (c completed) ignoreDropped(certs *membercerts.Host) error {
	dropped := certs.Dir.Dropped()
	if len(certs.CAs.Except(dropped)) == 0 {
		return exit.Refused(fmt.Errorf("%s contains only the secret %s, which the cluster has dropped: replace it with the cluster's current secret, which root can read on any healthy member; to bootstrap a new cluster with the dropped secret instead, remove %s",
			c.secret.Name, certs.CAs, format.ShellWord(string(certs.Dir)))).About("secret-file")
	}
	for _, ca := range certs.CAs {
		if dropped.Has(ca) { // the entry may have only the ID so far
			dropped = dropped.With(ca.Revocation())
		}
	}
	certs.Ignore(dropped)
	return nil
}

// followMissedRotation lets a member start with a secret that it has never used, if the other members have rotated from
// the member's old secret to that new one. This happens to a machine that was reverted to a snapshot.
func (c completed) followMissedRotation(certs *membercerts.Host) {
	if !c.purpose.starts() || certs.CheckSecret() == nil {
		return
	}
	has := certs.Dir.Secrets()
	isEarlier := slices.Contains(certs.CAs.IDs(), certs.Dir.FormerSecretID())
	if isEarlier || trustprobe.Members(context.Background(), etcdconn.Dialer{}, certs.CAs, c.past.others).Replacement(certs.CAs.IDs(), has) == "" {
		return
	}
	for _, id := range has {
		certs.Ignore(secret.Dropped{certs.Dir.Revocation(id)})
	}
}
