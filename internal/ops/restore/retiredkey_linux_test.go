package restore

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRetiredKeyIsNoRecipient(t *testing.T) {
	s := newSite(t)
	retired, err := agekeys.NewClassic()
	s.must(err)
	current, err := agekeys.NewClassic()
	s.must(err)
	keys, backup := filepath.Join(s.root, "keys"), filepath.Join(s.root, "latest.db.age")
	s.write(keys, "\ufeff"+retired.String()+"\n\ufeff"+current.String()+"\n") // as cat joins two files of Notepad

	var encrypted bytes.Buffer
	w, err := age.Encrypt(&encrypted, current.Recipient())
	s.must(err)
	s.must(w.Close())
	s.must(os.WriteFile(backup, encrypted.Bytes(), 0o600))

	header := newestHeader(t.Context(), snapfile.Source{}, snapfile.Source{Path: backup})
	wantEqual(t, "the recipients", publicKeys([]string{keys}, header), current.Recipient().String())
}

// The snapshot's settings name a recipient, and the latest backup does not open with its key.
func TestRestoredClusterDoesNotGetARetiredKey(t *testing.T) {
	s := newSite(t)
	r := clusterconf.Record{Cluster: fakekv.ClusterID, Generation: 4, Values: clusterconf.Values{clusterconf.Recipient: "age1retired"}}
	s.save(clusterconf.RecordKey + "=" + string(r.Sign(s.keys())))
	op := s.open()
	op.Snapshot.Encrypted, op.Newer.lacksKey = true, errors.New("no identity matches")

	_, err := op.Prepare(s.host())
	wantText(t, "the refusal", fmt.Sprint(err), "the backups' key has changed")

	// A host of restore --remote, which was launched with old user data.
	op.Newer = Newer{Retired: []string{"age1retired"}}
	s.settings.Bucket.Env = environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1retired"}
	_, err = op.Prepare(s.host())
	wantText(t, "the refusal", fmt.Sprint(err), "the backups' key has changed")

	s.settings.Bucket.Env = environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1current"}
	p, err := op.Prepare(s.host())
	s.must(err)
	defer p.Host.Close()
	wantEqual(t, "the cluster's recipient", p.record.Values[clusterconf.Recipient], "age1current")
}

// A restore lies between the snapshot and the latest backup, so that has another cluster ID.
func TestSettingsOfALaterClusterWin(t *testing.T) {
	s := newSite(t)
	r := clusterconf.Record{Cluster: fakekv.ClusterID, Generation: 1, Values: clusterconf.Values{clusterconf.Recipient: "age1retired"}}
	var op Opened
	op.Snapshot.Cluster, op.stored.settings = new(joiner.ID(fakekv.ClusterID)), r.Sign(s.keys())

	later := clusterconf.Record{Cluster: 0xb, Generation: 2, Values: clusterconf.Values{clusterconf.Recipient: "age1current"}}
	for cluster, want := range map[joiner.ID]string{0xb: "age1current", 0xc: "age1retired"} {
		op.Newer = Newer{Settings: later.Sign(s.keys()), Cluster: cluster}
		wantEqual(t, "the recipient", op.restoredSettings(s.settings, logrus.New()).Values[clusterconf.Recipient], want)
	}
}
