package restore

import (
	"cmp"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// storedKeys are the values in a snapshot that are signed for a cluster ID, and so must be signed again.
type storedKeys struct {
	size, settings []byte
	reports        map[string][]byte
	err            error
}

func readStoredKeys(db io.ReaderAt, size int64) storedKeys {
	found, err := keyspace.Read(db, size, func(key []byte) bool {
		return string(key) == joiner.SizeKey || strings.HasPrefix(string(key), clusterconf.RecordKey)
	})
	if err != nil {
		return storedKeys{err: err}
	}

	stored := storedKeys{size: found[joiner.SizeKey].GetValue(), settings: found[clusterconf.RecordKey].GetValue(), reports: map[string][]byte{}}
	for key, kv := range found {
		if strings.HasPrefix(key, clusterconf.ReportPrefix) {
			stored.reports[key] = kv.GetValue()
		}
	}

	return stored
}

// verifyingKeys returns the keys that verify the snapshot's records. They include the former secret's, so they must not sign.
func (op Opened) verifyingKeys(s settings.Settings) signed.Keys {
	keys, err := s.ManifestKeys(op.FormerSecretFile)
	if err != nil { // restoredSettings warns
		return s.SigningKeys()
	}
	return keys
}

// checkSecret refuses to lose the cluster's settings, such as the encryption of its snapshots, to a secret that only the
// start of etcd can read.
func (op Opened) checkSecret(s settings.Settings) error {
	if !s.HasSecret() || s.CanSign() || readStoredKeys(op.File, op.Snapshot.Size).settings == nil {
		return nil
	}

	flag := "--secret-file"
	if s.SecretMode == settings.SecretSigns {
		flag = "--signing-secret-file"
	}
	return exit.Refused(errors.New("nothing was restored, because the settings of config set would be lost without the secret, which cannot be read")).
		WithHintf("run this command again, and pass a copy of the secret as %s", flag)
}

// restoredSettings returns the settings of the restored cluster.
func (op Opened) restoredSettings(s settings.Settings, log *logrus.Logger) clusterconf.Record {
	keys, err := s.ManifestKeys(op.FormerSecretFile)
	if err != nil {
		log.Warn(err)
		keys = s.SigningKeys()
	}

	var newest clusterconf.Record
	// The settings may have changed after the restored moment: in the revisions that a rewind drops, or in a later
	// backup. They do not go back in time with the keys.
	for _, stored := range [][]byte{op.stored.settings, op.whole.settings, op.Newer.Settings} {
		found := clusterconf.VerifyRecord(keys, stored)
		isOfSnapshot := found.Cluster == cmp.Or(clusterOf(op.Snapshot), found.Cluster)
		isOfLatest := op.Newer.Cluster != 0 && found.Cluster == op.Newer.Cluster
		if (isOfSnapshot || isOfLatest) && found.Generation > newest.Generation {
			newest = found
		}
	}

	record := clusterconf.Restored(newest, s.Cluster.Copy.Record, keys, len(s.Policy.Unrelated) > 0)
	if op.stored.settings != nil && !record.Exists() {
		logrole.Warnf(log, "the cluster's settings in the snapshot are ignored, "+
			"because they are not signed for its cluster with this host's secret: "+
			"if the secret has been rotated since, pass --former-secret-file; "+
			"otherwise run `elastic-etcd config set` again")
	}

	return record
}

// quota returns the quota with which etcd will start on the restored data. s still has this host's former copy of the settings.
func (op Opened) quota(s settings.Settings) joiner.Quota {
	const etcdsDefault = 2 << 30
	q := s.Next.Quota()
	value := cmp.Or(op.record.Values.Known()[clusterconf.Quota], op.inheritance(s).Values[clusterconf.Quota])
	takesFromCluster := s.Cluster.File != "" && s.HostValues[clusterconf.Quota].Source != clusterconf.FromHost
	if takesFromCluster && (op.record.Exists() || value != "") {
		bytes, _ := strconv.ParseInt(value, 10, 64)
		q.Bytes = cmp.Or(bytes, etcdsDefault)
	}
	return q
}

func (op Opened) recordFor(restored joiner.ID) clusterconf.Record {
	op.record.Cluster = restored
	return op.record
}

// settingsEdits returns the edit that signs the settings for the restored cluster.
func (op Opened) settingsEdits(s settings.Settings, restored joiner.ID, log *logrus.Logger) []revbump.Edit {
	if !op.record.Exists() {
		return nil
	}

	names := format.Join(op.record.Values.Known().Names(), ", ", func(name clusterconf.Name) string { return string(name) })
	const kept = "the cluster keeps its settings, which the other hosts fetch when they join: "
	log.WithField("generation", op.record.Generation).Info(kept + cmp.Or(names, "none is set"))
	if len(s.Policy.Unrelated) > 0 {
		log.Info("with --unrelated, those settings have no bucket and no keys for one, so that this cluster does not write to the bucket of the original")
	}

	return []revbump.Edit{{Key: clusterconf.RecordKey, Value: string(op.recordFor(restored).Sign(s.SigningKeys()))}}
}

// saveSettings gives this host its inheritance and its copy. The copy is confirmed, because no other member could know a newer one.
func (op Opened) saveSettings(s settings.Settings, restored joiner.ID) error {
	file := s.Cluster.File
	inherited := op.inheritance(s)
	gainsCompaction := inherited.Values[clusterconf.CompactionRetention] != "" && s.Cluster.Inherited.Values[clusterconf.CompactionRetention] == ""
	if s.Cluster.Inherited.Due || (gainsCompaction && file != "") {
		if err := file.SaveInherited(inherited); err != nil {
			return err
		}
	}

	if file == "" || !op.record.Exists() {
		return nil
	}
	return cmp.Or(file.Save(clusterconf.Copy{Record: op.recordFor(restored), Confirmed: true}, s.SigningKeys()), file.ClearPending())
}
