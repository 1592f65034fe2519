package firstaid

import (
	"cmp"
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Host is an unadopted host, as far as its own files describe it. A command reads it before it enters its sandbox.
type Host struct {
	Unit string
	// Options are those of the command, completed from the unit and the data.
	Options settings.Options
	// Invocation completes the commands that are printed for this host.
	Invocation advice.Invocation
	// Install is the step that lets the shell find this program, or nil.
	Install advice.Advice
	// LastError is the error with which the last start of etcd has failed, or "".
	LastError string

	derived    confwrite.Flags // the part of Options that a start would not find in the unit
	listed     []string        // the names in etcd's initial-cluster
	ownURLs    []string        // the peer URLs in the unit, which may differ from those in the data
	dependents []string        // the units that stop with etcd, or have done so
	isDisabled bool
	job        statedir.Job
	isBlocked  bool   // by the drop-in of package startblock
	isUp       bool   // the unit is active, or systemd is starting or restarting it
	lacksLogin bool   // the data has auth on, and the command has nothing to log in with
	outside    string // describes the etcd processes that run while the unit is down, or is ""
}

// Read describes the host whose etcd runs in the unit t. It returns nil if elastic-etcd has a part in the start of that
// unit. It also does if the options configure the host by themselves, for example with a source of members other than
// --endpoints, or by allowing a bootstrap. The caller has checked that the host has no configuration.
func Read(ctx context.Context, t *etcdunit.Target, o settings.Options) *Host {
	if !isUnadopted(t, o) {
		return nil
	}

	start := t.Current()
	h := &Host{Unit: t.Name, Options: o, derived: confwrite.Flags{}, Install: installStep()}
	h.deriveSources(start)
	h.deriveMember(ctx, start)
	h.deriveCA(start)

	state, _ := t.Manager.State(ctx, t.Name) // without it, the advice is only less exact
	h.isDisabled = state.File == "disabled"
	h.isBlocked = t.IsBlocked()
	h.job = statedir.JobFileOf("").Read()
	h.isUp = t.Unit.Up
	d, _ := t.Dependents(ctx)
	h.dependents = slices.Concat(d.Running, d.Stopped)
	h.LastError = LastError(ctx, t, state)
	if h.LastError == "" && state.Active != "active" && slices.Contains(failedResults, state.Outcome.Result) {
		h.LastError = "Failed with result '" + state.Outcome.Result + "'."
	}
	if !t.Unit.Up {
		h.outside = etcdproc.Describe(etcdproc.Servers(""))
	}
	return h
}

// crashTime is longer than etcd runs if its settings or its data keep it from starting.
const crashTime = 2 * time.Second

// failedResults are the results of a unit that another start is likely to have too, unlike a kill or a timeout.
var failedResults = []string{"exit-code", "resources", "core-dump", "protocol", "start-limit-hit"}

// LastError returns the error with which the last start of a unit has failed, or "". If systemd has only just
// restarted the unit, that start may not have failed yet.
func LastError(ctx context.Context, t *etcdunit.Target, state generator.State) string {
	logFile, isAutoRestart := host.LogFileOf(t.Current().Etcd), t.Unit.AutoRestart
	mayFailSoon := func() bool { return isAutoRestart && time.Since(state.Since).Abs() < crashTime }
	if state.Active == "active" && !mayFailSoon() {
		return ""
	}

	for {
		text := healthlog.LastError(ctx, state.Invocation, logFile, state.Since.Add(-crashTime))
		if text != "" || !mayFailSoon() || ctx.Err() != nil {
			return text
		}
		sleep.For(ctx, crashTime/20)
	}
}

func isUnadopted(t *etcdunit.Target, o settings.Options) bool {
	s := o.Sources
	hasOwnSource := cmp.Or(s.DiscoveryURL, s.InitialCluster, s.SRVDomain, s.Command, s.V3.Token) != ""
	mayBootstrap := o.Fleet.New || s.InitialClusterState == joiner.StateNew
	return !hasOwnSource && !o.Fleet.Given() && !mayBootstrap && t.StartsWithoutDecision(o.HistoryDir)
}

// deriveSources takes etcd's initial members as addresses at which to look for the cluster, which a host without data
// has no other way to find. It ignores initial-cluster-state, which stays "new" on most hosts for their whole life.
func (h *Host) deriveSources(start *etcdunit.Start) {
	list := start.Etcd.Get("initial-cluster")
	if _, err := discovery.NewStatic(list, settings.DefaultClusterToken); err != nil {
		list = "" // etcd ignores a wrong list once it has data
	}

	for _, entry := range settings.SplitList(list) {
		if name, _, _ := strings.Cut(entry, "="); !slices.Contains(h.listed, name) {
			h.listed = append(h.listed, name)
		}
	}

	if s := &h.Options.Sources; s.Endpoints == "" {
		s.InitialCluster = list
		if list == "" {
			s.SRVDomain, s.SRVName = start.Etcd.Get("discovery-srv"), start.Etcd.Get("discovery-srv-name")
		}
	}
}

// deriveMember fills in etcd's defaults, and prefers the peer URLs in the data to those in the unit, as etcd does.
func (h *Host) deriveMember(ctx context.Context, start *etcdunit.Start) {
	o := &h.Options
	ofUnit, err := confload.Options(ctx, *o, start)
	if err != nil || !start.Etcd.IsComplete() { // a default could contradict what a script passes to etcd
		return
	}

	if ofUnit.Name == "" {
		o.Name, o.Given.Name, h.derived["name"] = "default", true, "default"
		if ofUnit, err = confload.Options(ctx, *o, start); err != nil {
			return
		}
	}

	h.ownURLs = settings.SplitList(ofUnit.PeerURLs)
	disk, _ := datadir.Read(ofUnit.DataDirOrDefault(), ofUnit.WALDir) // the observation reports an error
	urls := h.ownURLs
	if i := slices.IndexFunc(disk.Members, func(m joiner.Member) bool { return m.ID == disk.MemberID }); i >= 0 {
		urls = disk.Members[i].PeerURLs
	}
	if (joiner.Cluster{Members: disk.Members}).IsAloneAtLocalhost() && ofUnit.Given.PeerURLs { // nobody could join it there
		urls = h.ownURLs
	}

	differs := !slices.Equal(slices.Sorted(slices.Values(urls)), slices.Sorted(slices.Values(h.ownURLs)))
	if !o.Given.PeerURLs && (differs || !ofUnit.Given.PeerURLs) {
		o.PeerURLs, o.Given.PeerURLs = strings.Join(urls, ","), true
		h.derived["initial-advertise-peer-urls"] = o.PeerURLs
	}

	auth, _ := datadir.ReadAuth(ofUnit.DataDirOrDefault()) // damaged data says nothing
	certIsLogin, _ := strconv.ParseBool(start.Etcd.Get("client-cert-auth"))
	h.lacksLogin = auth.On && o.Login.User == "" && !certIsLogin
}

// deriveCA handles an etcd that serves TLS without asking clients for a certificate. Its settings then name the CA only
// for the peer port.
func (h *Host) deriveCA(start *etcdunit.Start) {
	ca := start.Etcd.Path("peer-trusted-ca-file")
	lacksCA := start.Etcd.Path("cert-file") != "" && start.Etcd.Path("trusted-ca-file") == ""
	if lacksCA && h.Options.Client == (etcdapi.TLSFiles{}) && signs(ca, start.Etcd.Path("cert-file")) {
		h.Options.Client.CA, h.derived["cacert"] = ca, ca
	}
}

// installStep returns the step that installs the running program, so that the shell finds it when the operator runs the
// printed commands. It returns nil if the program is installed already.
func installStep() advice.Advice {
	program := confwrite.ThisProgram()
	// A package replaces a copy in the first of these, and would be hidden by one in the others. Those are for a read-only /usr.
	dirs := []string{"/usr/bin", "/usr/local/bin", "/opt/bin"}
	dir := dirs[slices.IndexFunc(dirs, func(dir string) bool { return dir == "/opt/bin" || unix.Access(dir, unix.W_OK) != unix.EROFS })]

	target := filepath.Join(dir, "elastic-etcd")
	found, _ := exec.LookPath("elastic-etcd") // "" is no file
	isInstalled := fspath.IsSameFile(found, program) && confwrite.IsPersistent(program)
	if isInstalled || fspath.IsSameFile(target, program) {
		return nil
	}
	return advice.Of("install this program: `install -D %s %s`", program, target)
}
