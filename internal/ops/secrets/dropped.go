package secrets

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/trustprobe"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

// readTimeout bounds the read of the record of dropped secrets. It is long enough for an election to end.
const readTimeout = 3 * time.Second

// Ask probes which secrets the members trust and sign with. It also returns the secrets that the cluster has
// dropped. It changes nothing.
func (sm Manager) Ask(ctx context.Context, s joiner.Status) (rotation.Members, secret.Dropped) {
	return sm.ask(ctx, s, s.Cluster.Members, len(s.Cluster.Members))
}

// ask is like Ask, but probes only the given members. memberCount is the number of members in the whole
// cluster.
func (sm Manager) ask(ctx context.Context, s joiner.Status, asked []joiner.Member, memberCount int) (rotation.Members, secret.Dropped) {
	cas := sm.Settings.CAs
	members := trustprobe.Members(ctx, etcdconn.NewDialer(s), cas, asked)
	var dropped secret.Dropped
	if certs := sm.Settings.Certs; certs != nil {
		dropped = certs.Dropped
	}

	record := sm.droppedRecord(ctx, s)
	// A secret is also dropped if the cluster's record says so, if it is retiring and most members no longer trust it,
	// or if most members have replaced it without any record, as in a manual rotation.
	dropped = dropped.With(rotation.VerifyDropped(cas, record)...)
	for _, r := range rotation.VerifyRetiring(cas, record) {
		if members.MostDistrust(r.ID, memberCount) {
			dropped = dropped.With(r)
		}
	}

	for _, id := range members.SeenDropped(cas.Except(dropped).IDs(), memberCount) {
		dropped = dropped.With(sm.revocation(id))
	}

	return members.WithDropped(dropped.IDs()), dropped
}

// droppedRecord returns the cluster's record of dropped secrets, unverified, or nothing if it cannot be read at the moment.
func (sm Manager) droppedRecord(ctx context.Context, s joiner.Status) []byte {
	if !s.Quorum || sm.Store == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	key, _ := sm.Store(s.Cluster.ID).Get(ctx, rotation.DroppedKey)
	return key.Value
}

// revocation returns the entry for a dropped secret. If the secret has already left the secret file, the entry is the
// one that this host signed in advance during the rotation. Without that it has only the ID, and other hosts do not
// accept it.
func (sm Manager) revocation(id string) secret.Revocation {
	if ca := sm.Settings.CAs.ByID(id); ca != nil {
		return ca.Revocation()
	}
	var dir membercerts.Dir
	if sm.Settings.Certs != nil {
		dir = sm.Settings.Certs.Dir
	}
	return dir.Revocation(id)
}

// IgnoreDropped removes dropped secrets from this command's settings, and warns if the secret file contains one.
func (sm Manager) IgnoreDropped(dropped secret.Dropped) {
	s := sm.Settings
	warning := s.IgnoreDropped(dropped)
	if warning != "" && sm.Reporter != nil {
		sm.Reporter.Log.Warn(warning)
	}
	if s.Certs != nil {
		s.Certs.Ignore(dropped)
	}
}

// Valid returns the secrets from which credentials for applications may be issued. It probes the members,
// because a machine that is not a member has no record of dropped secrets on its disk.
func (sm Manager) Valid(s joiner.Status) secret.CAs {
	if len(sm.Settings.CAs) < 2 {
		return sm.Settings.CAs
	}
	_, dropped := sm.Ask(context.Background(), s)
	sm.IgnoreDropped(dropped)
	return sm.Settings.CAs
}

// ShareDropped merges the cluster's record of dropped secrets with the one in Settings.Certs, in both directions. If
// it writes the cluster's record, or would do so in a dry run, it returns the IDs of the dropped secrets in that record.
// Between rotations it costs one read request.
func (sm Manager) ShareDropped(ctx context.Context, s joiner.Status, dryRun bool) (written []string, err error) {
	certs, store := sm.Settings.Certs, sm.Store(s.Cluster.ID)
	key, err := store.Get(ctx, rotation.DroppedKey)
	if err != nil {
		return nil, err
	}

	recorded := rotation.VerifyDropped(sm.Settings.CAs, key.Value)
	retiring := rotation.VerifyRetiring(sm.Settings.CAs, key.Value)
	certs.Ignore(recorded)
	former := certs.Dir.FormerSecretID()
	var missing secret.Dropped
	formerMayBeDropped := former != "" && !certs.Dropped.HasID(former)
	if len(rotation.Unrecorded(certs.Dropped, recorded)) > 0 || formerMayBeDropped || len(retiring) > 0 {
		members, dropped := sm.Ask(ctx, s)
		certs.Ignore(dropped)
		missing = slices.DeleteFunc(rotation.Unrecorded(dropped, recorded), func(r secret.Revocation) bool { return !members.MostDistrust(r.ID, len(members)) })
	}

	// The record must stay valid after the secret that signed it is dropped, so it is signed with every secret of a
	// rotation.
	lacksSignature := len(recorded) > 0 && slices.ContainsFunc(certs.CAs, func(ca *secret.CA) bool {
		return rotation.VerifyDropped(secret.CAs{ca}, key.Value) == nil
	})

	// Between the steps Sign and Drop, store the revocation of the former secret, while this host can still sign it.
	formerCA := certs.CAs.ByID(former)
	lacksRetiring := formerCA != nil && len(certs.CAs) == 2 && len(retiring) == 0
	if len(missing) == 0 && !lacksSignature && !lacksRetiring {
		return nil, nil
	}

	if lacksRetiring {
		retiring = secret.Dropped{formerCA.Revocation()}
	}

	recorded = recorded.With(missing...)
	if !dryRun {
		key.Value = rotation.SignDropped(certs.CAs, recorded, rotation.Unrecorded(retiring, recorded)...)
		key.Lease = 0
		_, err = store.PutIf(ctx, key) // if another host was faster, the next run adds what is missing
	}

	return recorded.IDs(), err
}
