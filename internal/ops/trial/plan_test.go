package trial

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

// startOf returns the start of etcd 3.6 by a unit with this command and these variables.
func startOf(t *testing.T, command string, variables ...string) Start {
	u := generator.Unit{Name: "etcd.service", Command: strings.Fields(command), Environment: map[string]string{}}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		u.Environment[name] = value
	}
	return Start{
		Unit: u,
		Settings: settings.Settings{EtcdConf: etcdconf.OfUnit(u, ""), Policy: joiner.Policy{
			Name: "n1", DataDir: "/real/data", WALDir: "/real/wal", PeerURLs: []string{"http://real:2380"},
		}},
		Program: startcheck.Program{Path: u.Command[0], Version: joiner.Version{Major: 3, Minor: 6}},
	}
}

func TestPlanNamesNothingOfTheMember(t *testing.T) {
	p, err := newPlan(startOf(t, "/usr/bin/etcd --data-dir /real/data --log-level warning --log-outputs=/real/log,stderr --initial-cluster=real=http://real:2380",
		"ETCD_WAL_DIR=/real/wal", "ETCD_DISCOVERY=https://real/token", "ETCD_LISTEN_CLIENT_URLS=unixs://real:0,http://192.0.2.1:2379", "GOGC=50"))
	if err != nil {
		t.Fatal(err)
	}

	if want := []string{"--log-level", "warning"}; !slices.Equal(p.Args, want) {
		t.Errorf("the flags are %q, want %q", p.Args, want)
	}

	if env := strings.Join(p.Env, " "); strings.Contains(env, "real") || !strings.Contains(env, "GOGC=50") {
		t.Errorf("the variables are %s", env)
	}

	if want := []string{"127.0.0.1:62379", "192.0.2.1:2379"}; !slices.Equal(p.Clients, want) {
		t.Errorf("clients connect to %q, want %q", p.Clients, want)
	}
}

func TestOnlyValidTimeoutsAreShortened(t *testing.T) {
	for _, c := range []struct {
		heartbeat, election string
		shortened           bool
	}{
		{"", "", true}, {"", "50000", true}, {"200", "", true},
		{"", "50001", false}, {"201", "", false}, {"0", "", false}, {"", "5s", false}, {"-1", "", false},
	} {
		if changed := quickElection(c.heartbeat, c.election); (len(changed) > 0) != c.shortened {
			t.Errorf("%+v: %v", c, changed)
		}
	}
}

func TestPlaceOfReason(t *testing.T) {
	s := startOf(t, "/usr/bin/etcd --metrics=basic --max-learners=1", "ETCD_LOG_LEVEL=warning", "ETCD_ENABLE_PPROF=true")
	for reason, want := range map[string]string{
		`panic: unrecognized level: "warning"`: "Environment= of etcd.service",
		"--max-learners is too low: warning":   "ExecStart= of etcd.service",
		"cannot serve metrics, which is true":  "",
		"too many warnings":                    "",
	} {
		if got := s.placeOf(reason); got != want {
			t.Errorf("%s: %q, want %q", reason, got, want)
		}
	}
}

func TestUserOfTheTrial(t *testing.T) {
	s := startOf(t, "/usr/bin/etcd")
	s.Settings.EtcdConf.User.Name = "no-such-user"
	if p, err := newPlan(s); err == nil {
		t.Errorf("an unknown user becomes %v, want an error", p.User)
	}

	s.Unit.Execution.Privileged = true
	if _, err := newPlan(s); err != nil {
		t.Errorf("error for a privileged unit = %v, want its user to be ignored", err)
	}

	s.Unit.Execution.Privileged = false
	s.Settings.EtcdConf.User.Dynamic = true
	if p, _ := newPlan(s); p.User.UID != 65534 {
		t.Errorf("a dynamic user becomes %v, want nobody", p.User)
	}

	s.Settings.EtcdConf.User.Name = "root"
	if p, _ := newPlan(s); p.User.UID != 0 {
		t.Errorf("a dynamic user that exists becomes %v, want that user", p.User)
	}
}

func TestLogOutputs(t *testing.T) {
	for list, want := range map[string]string{
		"systemd/journal":            "/dev/pts/log",
		"file:/a.log,logs/a:b":       "/dev/pts/log0,/dev/pts/log1",
		"stdout,file:///a.log,b.log": "stdout,/dev/pts/log1,/dev/pts/log2",
		"/,tcp://collector":          "/,tcp://collector", // etcd rejects both
	} {
		if got := logOutputs(list, false); got != want {
			t.Errorf("logOutputs(%q) = %q, want %q", list, got, want)
		}
	}

	if got := logOutputs("/tmp", true); got != "/dev/pts/log0" {
		t.Errorf("a directory that rotation would rename becomes %q, want a file of the trial", got)
	}
}

func TestAddressesOfThePrivateNetwork(t *testing.T) {
	p, err := newPlan(startOf(t, "/usr/bin/etcd --listen-peer-urls=http://192.0.2.1:2380"))
	must(t, err)
	if got := fmt.Sprint(p.Addresses); got != "[192.0.2.1]" {
		t.Errorf("addresses = %s, want that of the peer URL", got)
	}

	if _, err := p.listen("listen-peer-urls", "http://[fe80::1%25eth0]:2380"); err == nil {
		t.Error("an interface that the trial lacks is accepted")
	}
}

func TestTrialHasItsOwnCertificates(t *testing.T) {
	ca, err := secret.New().CA()
	must(t, err)
	operators := "ETCD_PEER_CERT_FILE=/srv/" + membercerts.MemberFile
	s := startOf(t, "/usr/bin/etcd", "ETCD_CERT_FILE=/real/"+membercerts.MemberFile, operators)
	s.Settings.Certs = &membercerts.Host{Dir: "/real", CAs: secret.CAs{ca}, Names: []string{"n1"}}

	p, err := newPlan(s)
	must(t, err)
	files, err := issue(s.Settings.Certs)
	must(t, err)

	for _, want := range []string{"ETCD_CERT_FILE=/dev/pts/" + membercerts.MemberFile, operators} {
		if !slices.Contains(p.Env, want) {
			t.Errorf("variables = %q, want %s", p.Env, want)
		}
	}

	if _, err := tls.X509KeyPair(files[membercerts.MemberFile], files[membercerts.MemberKeyFile]); err != nil {
		t.Errorf("the issued files are no key pair: %v", err)
	}
}
