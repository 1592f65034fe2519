package restore

import (
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakering"
)

const (
	firstNode  = `/service/pg/members/db1={"api_url":"http://db1:8008/patroni","role":"primary"}`
	secondNode = `/service/pg/members/db2={"api_url":"http://db2:8008/patroni","role":"primary"}`
)

// saveLaterChanges fills a ring in which a node and a setting follow the revision that it returns.
func (s *site) saveLaterChanges() (moment int64) {
	ring := fakering.New(s.t, backup.Destination{Store: backup.Directory(s.snapshots), Keys: s.keys()})
	ring.Tick("/service/pg/initialize=7000000000000000001", `/service/pg/config={"ttl":30}`, firstNode)
	ring.Tick("/a=good")
	moment = 5

	r := clusterconf.Record{Cluster: fakekv.ClusterID, Generation: 4, Values: clusterconf.Values{clusterconf.Quota: "3000000000"}}
	ring.Tick("/a=bad", secondNode, clusterconf.RecordKey+"="+string(r.Sign(s.keys())))
	return moment
}

func (s *site) restoreAt(moment int64) {
	log := logrus.New()
	log.SetOutput(&s.log)
	query := snapcatalog.Query{At: snapcatalog.Moment{Revision: moment}, Timeline: fakering.Timeline}
	source, err := backup.CatalogOf(backup.Directory(s.snapshots), s.keys()).Source(s.t.Context(), "", query, log)
	s.must(err)
	s.source = source.WithOptionsOf(s.source)

	p, err := s.open().WithNewer(s.t.Context(), s.source, true, log).Prepare(s.host())
	s.must(err)
	s.t.Cleanup(p.Host.Close)
	_, err = p.Run(s.t.Context())
	s.must(err)
}

func TestMomentKeepsTheNodesAndSettingsOfLaterChanges(t *testing.T) {
	s := newSite(t)
	s.restoreAt(s.saveLaterChanges())

	wantEqual(t, "/a", string(s.value("/a")), "good")
	wantText(t, "the held election", string(s.value("/service/pg/status")), `"nodes":["db1","db2"]`)
	wantEqual(t, "generation", clusterconf.VerifyRecord(s.keys(), s.value(clusterconf.RecordKey)).Generation, 4)
}

func TestMomentIsRestoredIfTheLatestBackupIsUnreadable(t *testing.T) {
	s := newSite(t)
	s.write(s.source.Path, "rotten")
	log := logrus.New()
	log.SetOutput(&s.log)

	wantEqual(t, "IsZero", Newer{}.WithLatest(t.Context(), snapfile.Source{}, s.source, true, log).IsZero(), true)
	wantEqual(t, "warns", strings.Contains(s.log.String(), "level=warning"), true)
}

func TestAuthDoesNotHoldTheElectionOfASingleNode(t *testing.T) {
	s := newSite(t)
	s.save("/service/pg/initialize=7000000000000000001", `/service/pg/config={"ttl":30}`, firstNode)
	s.restore() // gives the host its own data

	op := s.open()
	op.Newer.HadAuth = true
	plan, err := op.planElections(s.host().Log(), s.settings.Policy)
	s.must(err)
	wantEqual(t, "the election is held", plan.NeedsCommand(), false)
}

func TestStoredNewerOpens(t *testing.T) {
	content, err := os.ReadFile("testdata/newer-1.json")
	if err != nil {
		t.Fatal(err)
	}

	var got Newer
	if err := json.Unmarshal(content, &got); err != nil {
		t.Fatal(err)
	}

	want := Newer{Settings: []byte("the signed record"), Patroni: elections.Keys{
		Existed:  []string{"/service/pg/initialize", "/service/pg/members/db2"},
		Current:  map[string][]byte{"/service/pg/initialize": []byte("7000000000000000001")},
		Revision: 7,
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
