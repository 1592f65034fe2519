package risk

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOfferedRestoreNamesOneOfSeveralUnits(t *testing.T) {
	root := t.TempDir()
	s := settings.Settings{HistoryDir: t.TempDir(), Backup: backup.Config{Dir: t.TempDir()}}
	s.Policy = joiner.Policy{WhenEmpty: true, HasHook: true, Unit: "events.service", DataDir: t.TempDir()}
	for i, unit := range []string{"events.service", "db.service"} {
		if err := hookstate.HookFileOf(root, unit).Save(hookstate.Hook{}, false); err != nil {
			t.Fatal(err)
		}
		got := ReadOwnHost(s, conffile.ReadHost(root)).waysOut(s.Backup.Dir).String()
		if want := i > 0; strings.Contains(got, "restore --yes --unit=events.service ") != want {
			t.Errorf("with %d units, the advice is %q, want --unit in it: %t", i+1, got, want)
		}
	}
}

func TestOnlyAListedHostAwaitsTheBootstrap(t *testing.T) {
	for url, want := range map[string]string{"https://a:2380": "it bootstraps", "https://c:2380": "it can only join"} {
		s := settings.Settings{HistoryDir: t.TempDir()}
		s.Policy = joiner.Policy{WhenEmpty: true, Announces: true, PeerURLs: []string{url}, DataDir: t.TempDir()}
		s.Sources.Listed = []string{"https://a:2380", "https://b:2380"}
		seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}}

		got := ReadOwnHost(s, conffile.ReadHost(t.TempDir())).Explain(exit.NotNow(errors.New("no quorum")), "", seen)
		if !strings.Contains(got.Error(), want) {
			t.Errorf("at %s, Explain() = %q, want %q in it", url, got, want)
		}
	}
}

func TestHostFromSetupAwaitsTheBootstrap(t *testing.T) {
	root := t.TempDir()
	s := settings.Settings{HistoryDir: t.TempDir(), Sources: settings.Sources{InitialMembers: "a,b"}}
	s.Policy = joiner.Policy{Unit: "etcd.service", DataDir: t.TempDir()}
	if err := statedir.BootstrapPermitOf(root, s.Policy.Unit).Set("a,b"); err != nil {
		t.Fatal(err)
	}

	seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}}
	got := ReadOwnHost(s, conffile.ReadHost(root)).Explain(exit.NotNow(errors.New("no quorum")), "", seen)
	if want := "it bootstraps the cluster once"; !strings.Contains(got.Error(), want) {
		t.Errorf("Explain() = %q, want %q in it", got, want)
	}

	seen.Disk.Short = "2 MB are free"
	got = ReadOwnHost(s, conffile.ReadHost(root)).Explain(exit.NotNow(errors.New("no quorum")), "", seen)
	if want := "no room for a member"; !strings.Contains(got.Error(), want) {
		t.Errorf("on a full disk, Explain() = %q, want %q in it", got, want)
	}
}

func TestOfferedRestore(t *testing.T) {
	const plain, url = "etcd-20261231T110046Z-7bf295af7743bf7-r15.db", "s3://backups/etcd"
	const withKey = "--identity etcd-backup.key "
	for name, c := range map[string]struct {
		config     backup.Config
		file, want string
	}{
		"plain":                    {file: plain, want: "."},
		"a recipient":              {config: backup.Config{Recipients: []string{"age1a"}}, want: withKey + "."},
		"a lost recipient":         {file: plain + ".age", want: withKey + "."},
		"only a bucket":            {config: backup.Config{Bucket: url}, want: withKey + url},
		"a bucket and a directory": {config: backup.Config{Bucket: url}, file: plain, want: withKey + "."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			s := settings.Settings{Backup: c.config, HistoryDir: t.TempDir()}
			s.Backup.Dir = "."
			s.Policy = joiner.Policy{Unit: "etcd.service", DataDir: t.TempDir()}
			err := s.PeersFile().Save(statedir.Peers{Cluster: 7})
			if c.file != "" {
				err = errors.Join(err, os.WriteFile(c.file, []byte("snapshot"), 0o600))
			}
			if err != nil {
				t.Fatal(err)
			}

			for _, s.Policy.WhenEmpty = range []bool{false, true} {
				got, want := adviceWithoutData(t, s), "restore --yes "+c.want+" &&"
				if !strings.Contains(got, want) {
					t.Errorf("with WhenEmpty=%t, the advice is %q, want %q in it", s.Policy.WhenEmpty, got, want)
				}
			}
		})
	}
}

func TestWrongPathIsNoLossOfData(t *testing.T) {
	s := settings.Settings{HistoryDir: t.TempDir(), UnderSystemd: true, Backup: backup.Config{Dir: t.TempDir()}}
	s.Policy = joiner.Policy{WhenEmpty: true, Unit: "etcd.service", DataDir: t.TempDir()}
	if err := s.StartFile().SaveRunning(t.TempDir(), ""); err != nil {
		t.Fatal(err)
	}

	if got, want := adviceWithoutData(t, s), "correct the setting"; !strings.Contains(got, want) {
		t.Errorf("the advice is %q, want %q in it", got, want)
	}
}

func adviceWithoutData(t *testing.T, s settings.Settings) string {
	seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}}
	return advice.In(ReadOwnHost(s, conffile.ReadHost(t.TempDir())).Explain(exit.NotNow(errors.New("no quorum")), "", seen)).String()
}

func TestOfferedRestoreDescribesItsData(t *testing.T) {
	const timeline = "0123456789abcdef"
	for name, wasMember := range map[string]bool{"a wiped member": true, "after setup --no-start": false} {
		s := settings.Settings{Backup: backup.Config{Dir: t.TempDir()}, HistoryDir: t.TempDir()}
		s.Policy = joiner.Policy{Unit: "etcd.service", DataDir: t.TempDir()}
		offer := func() string {
			seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}}
			own := ReadOwnHost(s, conffile.ReadHost(t.TempDir())).WithBackups(t.Context(), seen)
			return advice.In(own.Explain(exit.NotNow(errors.New("no quorum")), "", seen)).String()
		}
		if got := offer(); strings.Contains(got, "restore") {
			t.Errorf("%s: on a new host without backups, the advice is %q, want no restore", name, got)
		}

		dir := backup.Directory(s.Backup.Dir)
		m := backup.Manifest{Format: backup.ManifestFormat, Cluster: 0xc, Revision: 15, Oldest: 1, Quorum: true}
		m.Name, m.Timeline = "etcd-20261231T110046Z-c-r15.db", snapcatalog.Timeline{ID: timeline, Cluster: 0xc}
		err := errors.Join(dir.Put(t.Context(), m.Name, []byte("data")),
			dir.Put(t.Context(), "."+m.Name+backup.ManifestSuffix, m.Sign(nil)))
		if wasMember {
			err = errors.Join(err, s.PeersFile().Save(statedir.Peers{Cluster: 0xc}))
		}
		if err != nil {
			t.Fatal(err)
		}

		want := "elastic-etcd restore " + s.Backup.Dir // its cluster may only be out of reach
		if wasMember {
			want = "elastic-etcd restore --yes " + s.Backup.Dir
		}
		if got := offer(); !strings.Contains(got, want) || !strings.Contains(got, "revision 15, from") {
			t.Errorf("%s: the advice is %q, want the revision and %q in it", name, got, want)
		}
	}
}

func TestNoFormHidesTheWaysOut(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{WhenEmpty: true, DataDir: t.TempDir()}, HistoryDir: t.TempDir()}
	s.Backup.Dir = t.TempDir()
	seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}, Past: joiner.Past{Directory: s.Backup.Dir}}
	noQuorum := exit.NotNow(errors.New("no quorum")).WithForm(advice.Form{Verdict: "No quorum"})

	err := ReadOwnHost(s, conffile.ReadHost(t.TempDir())).Explain(noQuorum, "", seen)
	got, _ := errors.AsType[*exit.Error](err)
	if !slices.ContainsFunc(got.Shown().Steps, advice.Advice.HasCommand) || !got.Hint.HasCommand() {
		t.Errorf("Explain() has the form %v and the hint %q, want the ways out in both", got.Form, got.Hint)
	}
}
