package restore

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// site is a host without data, and the lost cluster whose snapshots it restores.
type site struct {
	t        *testing.T
	lost     *fakekv.Server
	options  Options
	source   snapfile.Source
	settings settings.Settings
	log      strings.Builder

	root, tools, snapshots, dataDir string
}

func newSite(t *testing.T) *site {
	s := &site{t: t, lost: fakekv.Start(t), root: t.TempDir(), tools: t.TempDir(), snapshots: t.TempDir(), dataDir: t.TempDir()}
	s.must(os.CopyFS(s.tools, os.DirFS("testdata")))
	s.write(s.tools+"/version", "etcdutl version: 3.6 --bump-revision --mark-compacted")
	s.options = Options{Etcdutl: s.tools + "/etcdutl", HostRoot: s.root}
	s.source.TempDir = t.TempDir()

	s.settings = settings.Settings{
		Policy:  joiner.Policy{Name: "n1", PeerURLs: []string{"http://127.0.0.1:2380"}, DataDir: s.dataDir},
		Etcd:    etcdbin.Source{Given: true, Version: joiner.Release{Version: joiner.Version{Major: 3, Minor: 6}, Patch: 18}},
		Timeout: time.Minute, ClientPort: 2379,
	}
	_, s.settings.CAs = newSecret(t)
	s.settings.Cluster.File = statedir.ClusterSettingsOf(s.root, "etcd.service")

	s.save("/a=1")
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write(path, text string) {
	_, err := atomicfile.Write(path, []byte(text), 0o600)
	s.must(err)
}

func (s *site) keys() signed.Keys { return s.settings.SigningKeys() }

// save writes one revision, and chooses its snapshot.
func (s *site) save(changes ...string) {
	s.lost.Write(changes...)
	s.source.Path = s.lost.Save(s.snapshots, time.Now().Add(-time.Hour))
}

func (s *site) saveSettings() {
	r := clusterconf.Record{Cluster: fakekv.ClusterID, Generation: 4, Values: clusterconf.Values{clusterconf.Quota: "3000000000"}}
	s.save(clusterconf.RecordKey + "=" + string(r.Sign(s.keys())))
}

func (s *site) open() Opened {
	s.t.Helper()
	opened, err := s.options.Open(s.t.Context(), s.source)
	s.must(err)
	s.t.Cleanup(func() { opened.File.Close() })
	return opened
}

func (s *site) host() *host.Host {
	log := logrus.New()
	log.SetOutput(&s.log)
	h, err := host.New(s.settings, logging.NewReporter(log), host.Options{Root: s.root})
	s.must(err)
	s.t.Cleanup(h.Close)
	return h
}

func (s *site) prepare() *Prepared {
	s.t.Helper()
	p, err := s.open().Prepare(s.host())
	s.must(err)
	s.t.Cleanup(p.Host.Close)
	return p
}

func (s *site) restore() joiner.Plan {
	s.t.Helper()
	plan, err := s.prepare().Run(s.t.Context())
	s.must(err)
	return plan
}

func (s *site) disk() joiner.Disk {
	d, err := datadir.Read(s.dataDir, "")
	s.must(err)
	return d
}

func (s *site) read(path string) []byte {
	s.t.Helper()
	content, err := os.ReadFile(path)
	s.must(err)
	return content
}

// value returns the value of a key once etcd has started. A restore puts its edits into the log, and not into the database.
func (s *site) value(key string) []byte {
	s.t.Helper()
	put, err := proto.Marshal(&pb.PutRequest{Key: []byte(key)})
	s.must(err)
	const valueField = 2
	put = protowire.AppendTag(put, valueField, protowire.BytesType)
	for _, segment := range s.glob(s.dataDir + "/member/wal/*.wal") {
		if _, rest, isEdited := bytes.Cut(s.read(segment), put); isEdited {
			value, _ := protowire.ConsumeBytes(rest)
			return value
		}
	}

	db := s.read(s.dataDir + "/member/snap/db")
	found, err := keyspace.Read(bytes.NewReader(db), int64(len(db)), func(k []byte) bool { return string(k) == key })
	s.must(err)
	return found[key].GetValue()
}

func (s *site) glob(pattern string) []string {
	paths, err := filepath.Glob(pattern)
	s.must(err)
	return paths
}

func (s *site) forks() int { return len(s.glob(s.snapshots + "/.fork-*")) }

func wantEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s = %v, want %v", what, got, want)
	}
}

func wantText(t *testing.T, what, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("%s = %q, want it to contain %q", what, got, part)
	}
}

func TestRestoreOnANewHost(t *testing.T) {
	s := newSite(t)
	s.lost.Write(joiner.SizeKey + "=" + string(rollout.SignSize(s.keys(), fakekv.ClusterID, 5)))
	s.saveSettings()
	s.options.Replaces = 0xc2
	s.must(s.settings.Cluster.File.SetPending(clusterconf.Values{clusterconf.Quota: "4000000000"}))

	plan := s.restore()

	wantEqual(t, "exit status", plan.Exit, 0)
	wantEqual(t, "/a", string(s.value("/a")), "1")
	wantEqual(t, "clusters left behind", fmt.Sprint(s.disk().Restore.Former), "[c1 c2]")
	wantEqual(t, "members left behind", fmt.Sprint(s.disk().Restore.Barred), "[1]")
	wantText(t, "etcdutl's arguments", string(s.read(s.tools+"/arguments")), "--mark-compacted --bump-revision=")
	wantText(t, "timeline", string(s.value(snapcatalog.TimelineKey)), plan.Cluster.String())
	wantText(t, "log", s.log.String(), "which upgrades the cluster")

	own, err := s.settings.Cluster.File.Read()
	s.must(err)
	wantEqual(t, "size", rollout.VerifySize(s.keys(), plan.Cluster, s.value(joiner.SizeKey)).Size, 5)
	wantEqual(t, "cluster of the settings", clusterconf.VerifyRecord(s.keys(), s.value(clusterconf.RecordKey)).Cluster, plan.Cluster)
	wantEqual(t, "generation of the host's copy", own.Generation, 4)
	wantEqual(t, "pending values", len(s.settings.Cluster.File.Pending()), 0)
}

func TestSizeOfAnotherClusterIsNotSigned(t *testing.T) {
	s := newSite(t)
	s.save(joiner.SizeKey + "=" + string(rollout.SignSize(s.keys(), 0xbad, 5)))

	plan := s.restore()

	wantEqual(t, "size", rollout.VerifySize(s.keys(), plan.Cluster, s.value(joiner.SizeKey)).Size, 0)
	wantText(t, "log", s.log.String(), "the cluster size in the snapshot is ignored")
}

func TestSizeFromBeforeARotation(t *testing.T) {
	s := newSite(t)
	file, former := newSecret(t)
	s.options.FormerSecretFile = file
	s.save(joiner.SizeKey + "=" + string(rollout.SignSize(former.SigningKeys(), fakekv.ClusterID, 5)))

	plan := s.restore()

	wantEqual(t, "size", string(s.value(joiner.SizeKey)), string(rollout.SignSize(s.keys(), plan.Cluster, 5)))
}

func TestReportsFromBeforeARotation(t *testing.T) {
	s := newSite(t)
	file, former := newSecret(t)
	report := clusterconf.Report{
		Cluster:  fakekv.ClusterID,
		Member:   1,
		Settings: map[clusterconf.Name]clusterconf.HostValue{clusterconf.CompactionRetention: {Value: "2h", Source: clusterconf.FromHost}},
	}
	s.save(clusterconf.ReportKey(1) + "=" + string(report.Sign(former.SigningKeys())))
	s.options.MayRepeat = true
	s.settings.Cluster.Inherited.Due = true
	restoreRetention := func() string {
		s.restore()
		inherited, err := s.settings.Cluster.File.Inherited()
		s.must(err)
		s.settings.Cluster.Inherited = inherited
		return inherited.Values[clusterconf.CompactionRetention]
	}

	wantEqual(t, "retention without the former secret", restoreRetention(), "")
	wantText(t, "cause", s.log.String(), "signed with another secret, "+former[0].ID)
	wantText(t, "loss", s.log.String(), "RETENTION=2h")
	wantText(t, "remedy", s.log.String(), "--yes --former-secret-file")

	s.options.FormerSecretFile, s.settings.Policy.Consents = file, true
	wantEqual(t, "retention after the remedy", restoreRetention(), "2h")
}

func TestRewindKeepsTheNewestSettings(t *testing.T) {
	s := newSite(t)
	s.lost.Write("/a=2")
	s.saveSettings()
	s.source.Revision = 2

	s.restore()

	wantEqual(t, "/a", string(s.value("/a")), "1")
	wantEqual(t, "generation", clusterconf.VerifyRecord(s.keys(), s.value(clusterconf.RecordKey)).Generation, 4)
	wantText(t, "log", s.log.String(), "rewinds the keys from revision 4 to 2")
	wantEqual(t, "flags of a printed command", s.open().flagsToRead(), "--at=2 ")
}

func TestOldDataIsArchivedOnlyWithConsent(t *testing.T) {
	s := newSite(t)
	first := s.restore()
	old := s.disk().ClusterID
	s.save("/a=2")

	wantEqual(t, "reason without --yes", s.restore().Reason, joiner.RestoreUnasked)
	wantEqual(t, "/a without --yes", string(s.value("/a")), "1")

	s.settings.Policy.Consents = true
	second := s.restore()

	wantEqual(t, "/a", string(s.value("/a")), "2")
	wantEqual(t, "archives", len(s.disk().Archives), 1)
	wantEqual(t, "the cluster ID is new", second.Cluster != first.Cluster, true)
	wantText(t, "clusters left behind", fmt.Sprint(s.disk().Restore.Former), old.String())
}

func TestOnlyTheSameRequestIsARepetition(t *testing.T) {
	s := newSite(t)
	s.options.MayRepeat = true
	s.settings.Policy.Consents = true
	s.restore()

	wantEqual(t, "reason of a repetition", s.restore().Reason, joiner.RestoreDone)
	wantEqual(t, "a repetition may archive", s.prepare().Host.Settings().Policy.Consents, false)

	for name, change := range map[string]func(*Opened, *settings.Settings){
		"a caller that allows none": func(r *Opened, _ *settings.Settings) { r.MayRepeat = false },
		"--as-is":                   func(r *Opened, _ *settings.Settings) { r.AsIs = true },
		"--bump-revision":           func(r *Opened, _ *settings.Settings) { r.Bump = new(int64) },
		"--at":                      func(r *Opened, _ *settings.Settings) { r.Snapshot.Revision-- },
		"another name":              func(_ *Opened, own *settings.Settings) { own.Policy.Name = "n2" },
		"other peer URLs":           func(_ *Opened, own *settings.Settings) { own.Policy.PeerURLs = nil },
		"another secret":            func(_ *Opened, own *settings.Settings) { own.CAs = nil },
	} {
		r := s.open()
		own := s.settings
		change(&r, &own)
		wantEqual(t, "repeated with "+name, r.policy(own, s.disk()).Restore.Repeated, false)
	}
}

func TestRestoreAfterAFailedOneLeavesTheArchivedClusterBehind(t *testing.T) {
	s := newSite(t)
	s.restore()
	old := s.disk().ClusterID
	s.settings.Policy.Consents = true
	s.must(os.Rename(s.tools+"/member", s.tools+"/away"))

	_, err := s.prepare().Run(t.Context())

	wantEqual(t, "exit status if etcdutl fails", exit.Code(err), 78)
	wantEqual(t, "state of the data", s.disk().State, joiner.DiskFresh)
	wantEqual(t, "counts as a new host", isNewHost(s.disk()), false)
	disk, _ := s.host().ReadDisk()
	wantEqual(t, "cluster of the host's timeline", backup.OwnData(s.settings.Policy, disk).Timeline.Cluster, old)

	s.must(os.Rename(s.tools+"/away", s.tools+"/member"))
	s.restore()

	wantText(t, "clusters left behind", fmt.Sprint(s.disk().Restore.Former), old.String())
}

func TestDataThatCannotBePlaced(t *testing.T) {
	s := newSite(t)
	s.saveSettings()
	s.passOverASnapshot()
	p := s.prepare()
	plan, err := p.Decide(t.Context())
	s.must(err)
	built, err := p.Build(t.Context(), plan)
	s.must(err)
	wantEqual(t, "state before Place", s.disk().State, joiner.DiskFresh)
	s.must(os.CopyFS(s.dataDir+"/member", os.DirFS("testdata/member")))

	err = built.Place(t.Context())
	built.Close()

	own, _ := s.settings.Cluster.File.Read()
	wantEqual(t, "exit status", exit.Code(err), 78)
	wantEqual(t, "generation that is saved ahead of the data", own.Generation, 4)
	wantEqual(t, "recorded forks", s.forks(), 0)
	wantEqual(t, "temporary copies", len(s.glob(s.dataDir+"/*/data")), 0)
}

func (s *site) passOverASnapshot() {
	s.lost.Write("/a=later")
	s.lost.Save(s.snapshots, time.Now())
}

func TestForkIsRecordedExceptForACopy(t *testing.T) {
	for unrelated, forks := range map[string]int{"": 1, "c1": 0} {
		s := newSite(t)
		s.passOverASnapshot()
		s.settings.Policy.Unrelated = strings.Fields(unrelated)

		s.restore()

		wantEqual(t, "forks with --unrelated="+unrelated, s.forks(), forks)
	}
}

func TestPatroniLosesItsStaleLeader(t *testing.T) {
	for _, asIs := range []bool{false, true} {
		s := newSite(t)
		s.save("/service/pg/initialize=7000000000000000001", `/service/pg/config={"ttl":30}`, "/service/pg/leader=db1",
			`/service/pg/members/db1={"api_url":"http://db1:8008/patroni","role":"primary"}`,
			`/service/pg/members/db2={"api_url":"http://db2:8008/patroni","role":"replica"}`)
		s.options.AsIs = asIs

		s.restore()

		wantEqual(t, fmt.Sprint("db1 leads with --as-is=", asIs), string(s.value("/service/pg/leader")) == "db1", asIs)
		wantText(t, "log", s.log.String(), "Patroni")
	}
}

func TestEtcdutlMustFit(t *testing.T) {
	s := newSite(t)
	s.write(s.tools+"/version", "etcdutl version: 3.5")

	_, err := s.options.Open(t.Context(), snapfile.Source{Path: s.root + "/missing"})
	wantText(t, "error before the snapshot is read", fmt.Sprint(err), "it has no --bump-revision")

	s.options.Bump = new(int64)
	s.write(s.tools+"/version", "etcdutl version: 3.0")
	_, err = s.options.Open(t.Context(), s.source)
	wantText(t, "error for a newer snapshot", fmt.Sprint(err), "too old for a snapshot")
}

func TestOnlyAUsableEtcdutlComesBeforeTheBuiltInOne(t *testing.T) {
	s := newSite(t)
	s.options.Etcdutl = ""
	t.Setenv("PATH", s.tools+":"+os.Getenv("PATH"))

	for version, want := range map[string]string{
		"etcdutl version: 3.6 --bump-revision --mark-compacted": s.tools + "/etcdutl",
		"etcdutl version: 3.0 --bump-revision --mark-compacted": "built-in etcdutl",
		"etcdutl version: 3.6": "built-in etcdutl",
		"another program":      "built-in etcdutl",
	} {
		s.write(s.tools+"/version", version)
		wantEqual(t, "choice beside "+version, s.open().Program.String(), want)
	}

	_, err := s.options.findEtcdutl(t.Context(), joiner.Version{Major: 3, Minor: 99})
	wantText(t, "error for a snapshot that is newer than all", fmt.Sprint(err), "give --etcdutl=FILE from etcd 3.99")
}

func TestBuiltInEtcdutlWritesASeparateWAL(t *testing.T) {
	s := newSite(t)
	s.options.Etcdutl = ""
	s.settings.Policy.WALDir = filepath.Join(t.TempDir(), "wal")

	s.restore()

	wantEqual(t, "/a", string(s.value("/a")), "1")
	wantEqual(t, "has segments in the WAL directory", len(s.glob(s.settings.Policy.WALDir+"/*.wal")) > 0, true)
}

func TestBuiltInEtcdutlNamesTheCauseWhenItExits(t *testing.T) {
	s := newSite(t)
	u := etcdutl.BuiltIn()
	u.NoHash = true
	s.write(s.root+"/text", strings.Repeat("x", 1<<16))
	file, err := os.Open(s.root + "/text")
	s.must(err)
	defer file.Close()
	urls := s.settings.Policy.PeerURLs
	config := joiner.EtcdConfig{Name: "n1", DataDir: s.dataDir, InitialAdvertisePeerURLs: urls, InitialCluster: []joiner.Peer{{Name: "n1", URLs: urls}}}

	_, err = u.Build(t.Context(), file, config, "key", joiner.RecoveryMarker{}, 0)

	wantText(t, "error", fmt.Sprint(err), "invalid database")
	wantEqual(t, "files left behind", len(s.glob(s.dataDir+"/*")), 0)
}

func TestFullDiskIsFoundBeforeAnythingIsArchived(t *testing.T) {
	s := newSite(t)
	s.settings.CAs = nil
	r := s.open()
	r.Snapshot.Size = 1 << 56

	_, err := r.Prepare(s.host())

	wantEqual(t, "exit status", exit.Code(err), 75)
}

func TestRevisionPassesAllThatClientsHaveSeen(t *testing.T) {
	s := newSite(t)
	r := s.open()
	const seen = 1 << 50
	for revision, age := range map[int64]time.Duration{seen: 0, 2 * seen: 48 * time.Hour, maxPlausible + 1: 0} {
		s.write(filepath.Join(s.snapshots, snapdir.Name{At: time.Now().Add(-age), Cluster: 7, Revision: revision}.String()), "")
	}

	wantEqual(t, "it passes a later snapshot", r.bump(s.dataDir) > seen, true)
	wantEqual(t, "it ignores older and implausible ones", r.bump(s.dataDir) < 2*seen-2, true)

	r.Snapshot.LastRevision = r.Snapshot.Revision + 5
	for given, want := range map[int64]int64{0: 0, 100: 105} {
		r.Bump = &given
		wantEqual(t, fmt.Sprint("bump after a rewind by 5, with --bump-revision=", given), r.bump(s.dataDir), want)
	}
}

func TestAlarmsOfAFullSnapshot(t *testing.T) {
	s := newSite(t)
	s.saveSettings()
	b := Built{Prepared: s.prepare()}

	for quota, fits := range map[int64]bool{1e9: true, b.Snapshot.Size: false} {
		edits := b.alarmEdits(joiner.Quota{Bytes: quota}, b.Host.Log())
		wantEqual(t, "CORRUPT is cleared", edits.DropCorrupt, true)
		wantEqual(t, fmt.Sprint("NOSPACE is cleared with the quota ", quota), edits.DropNoSpace, fits)
	}

	wantEqual(t, "alarms below the quota", fmt.Sprint(b.BlockingAlarms()), "[]")
	b.Snapshot.Size = 4e9
	wantEqual(t, "alarms above the quota", fmt.Sprint(b.BlockingAlarms()), "[NOSPACE]")
}

func TestNewHostKeepsEncrypting(t *testing.T) {
	s := newSite(t)
	identity, err := agekeys.NewClassic()
	s.must(err)
	s.write(s.root+"/key", identity.String())
	s.write(s.root+confwrite.Path, confwrite.Header("setup"))
	s.options.Identities = []string{s.root + "/key"}
	s.source.Identities = []age.Identity{identity}
	s.source.Path = s.lost.Save(s.snapshots, time.Now(), identity.Recipient())
	s.settings.Policy.Unit = "etcd.service"

	s.restore()

	info, err := os.Stat(s.root + confwrite.Path)
	s.must(err)
	wantText(t, "configuration", string(s.read(s.root+confwrite.Path)), identity.Recipient().String())
	wantEqual(t, "the mode that it had", info.Mode(), 0o600)

	s.write(s.root+confwrite.Path, confwrite.Header("setup")) // as after an interruption
	s.options.MayRepeat = true
	s.restore()
	wantText(t, "configuration after a repetition", string(s.read(s.root+confwrite.Path)), identity.Recipient().String())
}

func TestRepetitionFinishesTheJob(t *testing.T) {
	interrupt.EachWrite(t, func(t *testing.T) interrupt.Host {
		s := newSite(t)
		s.saveSettings()
		s.options.MayRepeat = true
		s.options.Etcdutl = "" // the fake one always writes the same cluster ID

		run := func() error {
			p := s.prepare()
			p.Job.Args = []string{"restore"}
			plan, err := p.Run(t.Context())
			if err != nil || plan.Exit != 0 {
				return fmt.Errorf("%s: %w", plan.Text, err)
			}
			return nil
		}
		state := func() string {
			own, err := s.settings.Cluster.File.Read()
			s.must(err)
			d := s.disk()
			return fmt.Sprintf("value %q, archives %q, settings %v of this cluster: %t, forks %d, job %q", s.value("/a"), d.Archives,
				own.Values, own.Cluster == d.ClusterID, s.forks(), statedir.JobFileOf(s.root).Read().Args)
		}
		return interrupt.Host{Run: run, State: state}
	})
}

func TestWhenTheJobRemains(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*site)
		want    string
	}{
		"it succeeds":   {func(*site) {}, ""},
		"it is refused": {func(s *site) { s.write(s.dataDir+"/member/snap/db", strings.Repeat("garbage!", 4096)) }, ""},
		"etcdutl fails": {func(s *site) { s.must(os.Remove(s.options.Etcdutl)) }, "restore"},
	} {
		s := newSite(t)
		p := s.prepare()
		p.Job.Args = []string{"restore"}
		c.prepare(s)

		plan, err := p.Run(t.Context())

		wantEqual(t, fmt.Sprintf("%s (%s, %v): the job", name, plan.Reason, err), statedir.JobFileOf(s.root).Read().Command(), c.want)
	}
}
