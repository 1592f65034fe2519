package maintain

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// chooseSecret chooses the secret that renewCertificates signs with. If the choice changes, renewCertificates renews
// the certificates and reports that. chooseSecret also records which secrets a rotation has dropped.
func chooseSecret(ctx context.Context, r *Run) error {
	// Choose also stores its result in Settings().Certs, where renewCertificates finds it. If no members are known,
	// nothing changes.
	choice := r.Host.Secrets().Choose(ctx, r.observed)
	recordErr := recordDropped(ctx, r)
	recordSoleSecret(r)
	switch {
	case choice.TooEarlyWarning != "" && r.Host.Settings().CAs.ByID(choice.Signs) == nil:
		return exit.Refused(errors.New(choice.TooEarlyWarning))
	case choice.WaitReason != "":
		return exit.NotNow(errors.New(choice.WaitReason))
	}
	return recordErr
}

// recordSoleSecret is for a secret that only signs, and issues no certificates. While the file has a single secret, it
// records its ID, so that the next rotation knows which of its two secrets is the old one.
func recordSoleSecret(r *Run) {
	s := r.Host.Settings()
	file := s.SigningRecord()
	isBetweenRotations := file != "" && len(s.CAs) == 1
	if !isBetweenRotations || r.DryRun {
		return
	}

	if err := file.Save(file.Read().WithSole(s.CAs[0].ID)); err != nil { // a rotation then goes by the order of the secret file
		r.Host.Log().Debugf("record the ID of the secret: %v", err)
	}
}

// recordDropped updates the record of the secrets that rotations have dropped, in the cluster and on this host's disk.
func recordDropped(ctx context.Context, r *Run) error {
	certs := r.Host.Settings().Certs
	if certs == nil {
		return nil
	}

	if s := r.status(); s.Data == joiner.OwnMember && s.Quorum { // otherwise only the disk is written
		written, failed := r.Host.Secrets().ShareDropped(ctx, s, r.DryRun)
		if failed != nil { // the next run tries again, and the other hosts do the same
			r.Host.Log().Debugf("share the record of dropped secrets: %v", failed)
		} else if len(written) > 0 {
			r.RecordAction("record in the cluster that it has dropped the secret %s", strings.Join(written, " and "))
		}
	}

	if r.DryRun {
		return nil
	}

	if err := certs.RecordDropped(); err != nil {
		return exit.NotNow(fmt.Errorf("record the dropped secrets: %w", err))
	}

	return nil
}

// renewCertificates renews the certificates that are due. It needs neither a quorum nor a running etcd. If the clocks
// of the other members contradict this host's clock, it uses their time.
func renewCertificates(ctx context.Context, r *Run) (err error) {
	certs := r.Host.Settings().Certs
	if certs == nil {
		return nil
	}

	var clock secrets.Clock
	if confirmed := certs.AtConfirmedTime(); len(confirmed.Due(time.Now())) > 0 {
		o := r.observed() // if no members are known, this host's clock is used
		clock = secrets.CompareClocks(ctx, r.Host.Settings().CAs, r.Host.Settings().Policy.PeerURLs, o.Disk.Members)
		if clock.Known {
			certs = &confirmed
		}
	}

	due := certs.Due(clock.Now())
	if len(due) > 0 && !r.DryRun {
		if due, err = certs.Renew(clock.Now()); err != nil {
			// Not a temporary error, even for a full disk: the unit must fail, so that the operator notices before the certificates expire.
			return exit.Refused(err)
		}
	}

	for _, renewal := range due {
		r.RecordAction("renew %s: %s", certs.Dir.Path(renewal.File), renewal.Why)
	}

	return clock.Err()
}

// signSize adds the signature of a new secret to the stored cluster size, so that the size stays valid after the old
// secret is dropped, even in a manual rotation.
func signSize(ctx context.Context, r *Run) error {
	s := r.status()
	if !s.Cluster.SizeLacksSignature {
		return nil
	}

	sign := func() error { return r.Host.Secrets().ResignSize(ctx, s.Cluster.ID) }
	action := fmt.Sprintf("sign the size %d with the secrets %s", s.Cluster.Size, r.Host.Settings().CAs)
	if err := r.Change(action, sign); err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// signSuccession adds the signature of a new secret to the succession record, so that the record stays valid after the
// old secret is dropped. In that record, a restored cluster declares itself the successor of the lost cluster, which is
// how the hosts of an auto-scaling group know that they may join it.
func signSuccession(ctx context.Context, r *Run) error {
	o := r.observed()
	if !o.IsMember() || !r.Host.Settings().Policy.FollowsSuccessor(o.Discovery) {
		return nil
	}

	key, err := r.Host.Secrets().UnsignedSuccession(ctx, o.Disk.ClusterID)
	if err != nil {
		return exit.NotNow(err)
	}

	if key.Name == "" {
		return nil
	}

	sign := func() error { return r.Host.Secrets().ResignSuccession(ctx, o.Disk.ClusterID) }
	action := fmt.Sprintf("sign the record of the restore with the secrets %s", r.Host.Settings().CAs)
	if err := r.Change(action, sign); err != nil {
		return exit.NotNow(err)
	}

	return nil
}

// switchAuthOn enables authentication if that is still pending. Only the host of an initial member contacts the cluster
// for this, and only until it has seen that nothing is left to do. Without a quorum, it cannot find out whether
// anything is due, and only warns.
func switchAuthOn(ctx context.Context, r *Run) error {
	h := r.Host
	if !host.AuthDueFile(h.Settings().Certs).Pending() {
		return nil
	}

	var cluster *etcdauth.Cluster
	o, err := r.observation()
	if err == nil {
		cluster, err = admin.Of(h).DialObserved(o)
	}

	if err != nil {
		h.Log().Warnf("auth may still be off, and the next run checks again: %v", err)
		return nil
	}
	defer cluster.Close()

	var auth etcdauth.Auth
	if r.DryRun {
		_, auth.Switched, err = cluster.AuthState(ctx, admin.Of(h).Request(etcdauth.Routine))
	} else {
		auth, err = admin.Of(h).SettleAuth(ctx, cluster)
	}

	if auth.Switched {
		r.RecordAction("switch auth on in cluster %s", cluster.Status.Cluster.ID)
	}

	return err
}

// WouldLeaveKeys reports whether renewing the certificates would create private keys on a machine that shows no sign of a
// member, such as the operator's. They would be in the current directory, beside etcd's default data directory.
func WouldLeaveKeys(o settings.Options, s settings.Settings) bool {
	hasChosenDir := s.Policy.Unit != "" || o.DataDir != "" || o.Fleet.TLSDir != ""
	if s.Certs == nil || hasChosenDir {
		return false
	}
	return s.Certs.Dir.Certificate(membercerts.MemberFile) == nil && !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)
}
