package restart

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Change is one difference between the running etcd and the etcd that the next start would run.
type Change struct {
	Kind Kind   `json:"kind"`
	Text string `json:"text"`
}

// Kind is what has changed.
type Kind string

// The kinds.
const (
	Binary     Kind = "binary"
	Settings   Kind = "settings"
	TrustedCAs Kind = "trusted-cas"
	NextWAL    Kind = "next-wal" // only a restart allocates it
	Unknown    Kind = "unknown"  // anything may have changed
)

var unknownChange = Change{Unknown, "it is not known which binary and settings etcd is running with, " +
	"because elastic-etcd has no record of its start"}

// PendingChanges returns what a restart of the unit would change or mend, compared with the etcd that is running. The
// observation is the zero value if the caller has none.
func PendingChanges(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) ([]Change, error) {
	var ofWAL []Change
	if p := h.Settings().Policy; datadir.LacksNextSegment(p.DataDir, p.WALDir) {
		ofWAL = []Change{{NextWAL, "it has found no room for its next WAL file, and will exit when it needs that file"}}
	}

	running, known := runningInputs(t)
	if !known {
		return append(ofWAL, unknownChange), nil
	}

	s, err := h.NextStart(ctx, t)
	if err != nil {
		return nil, err
	}

	changes := differences(running, nextInputs(ctx, h, s, o))
	// A hook sets up the host's timers when etcd starts, so a change of those needs a restart too.
	if hookunits.IsOutdated(s.Config) {
		changes = append(changes, Change{Settings, "the timers of the hook have changed"})
	}
	return append(changes, ofWAL...), nil
}

// ChangesSettings reports whether a start with the settings s would give etcd other settings than the running one has.
func ChangesSettings(t *etcdunit.Target, s settings.Settings) bool {
	running, known := runningInputs(t)
	return !known || !maps.Equal(running.Settings, inputsOf(s).Settings)
}

// Reasons returns why this host's etcd needs a restart, as the strings that this host publishes in its key in etcd (see
// package hostinfo). It returns nil if the reasons are unknown. They are always unknown on a host without a
// configuration file or a hook, because its next start could have any flags.
func Reasons(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) []string {
	isRunning := t.Manager != nil && t.Unit.Up
	knowsNextStart := h.Reporter().Configured || h.Settings().Config != nil
	if !isRunning || !knowsNextStart {
		return nil
	}

	changes, err := PendingChanges(ctx, h, t, o)
	if err != nil || slices.Equal(changes, []Change{unknownChange}) {
		return nil
	}

	reasons := []string{}
	for _, c := range changes {
		if c != unknownChange {
			reasons = append(reasons, c.Text)
		}
	}

	return reasons
}

// nextInputs is like inputsOf, but also predicts which package of etcd the start would choose, and which CAs it would
// write from the secret.
func nextInputs(ctx context.Context, h *host.Host, s settings.Settings, o joiner.Observation) inputs {
	// Choose stores the package in s.Etcd, where inputsOf finds it. It is repeated with the observation, because only
	// the cluster shows that a downgrade is in progress.
	if o.Disk.State != "" {
		s.Etcd.Choose(ctx, o.Versions(s.Policy), joiner.Version{})
	}

	in := inputsOf(s)
	if s.Certs == nil {
		return in
	}

	// Choose gets a copy of the settings, because it removes the secrets that the cluster has dropped. The copy shares
	// the pointer Certs with s. Choose notes there which CAs the next start stops trusting, and s.Certs.Trusted below
	// depends on that. It calls the function only during a rotation.
	next := s
	secrets.Manager{Settings: &next}.Choose(ctx, func() joiner.Observation {
		if o.Disk.State == "" {
			_, o, _ = h.Observe(ctx) // if this fails, no members are known, and no CA is dropped
		}
		return o
	})

	for _, flag := range caFlags {
		if s.EtcdConf.Path(flag) == s.Certs.Dir.Path(membercerts.CAFile) {
			in.CAs[flag] = s.Certs.Trusted()
		}
	}

	return in
}

// differences compares two starts. It names the settings that differ, but never shows their values.
func differences(running, next inputs) (all []Change) {
	if running.Binary != next.Binary {
		all = append(all, Change{Binary, "the binary has changed"})
	}
	if names := differentSettings(running, next); len(names) > 0 {
		all = append(all, Change{Settings, "settings have changed: " + strings.Join(names, ", ")})
	}
	if slices.ContainsFunc(caFlags, func(flag string) bool { return !slices.Equal(running.CAs[flag], next.CAs[flag]) }) {
		all = append(all, Change{TrustedCAs, "the trusted CAs have changed"})
	}
	return all
}

func differentSettings(running, next inputs) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(running.Settings)), maps.Keys(next.Settings))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return running.Settings[name] == next.Settings[name] })
}

// ChangedSettings returns the flags in which the next start differs from the running etcd, if that is known.
func ChangedSettings(next settings.Settings, t *etcdunit.Target) (flags []string, known bool) {
	running, known := runningInputs(t)
	if !known {
		return nil, false
	}
	return differentSettings(running, inputsOf(next)), true
}

// inputs are the things that etcd reads only when it starts. Its certificates are not among them, because it reads
// those at each TLS handshake.
//
// Each start records its inputs, because they cannot be read from the running process: the sandbox of maintain hides
// the environment of etcd, and a file that etcd has read may have changed since.
type inputs struct {
	// Invocation is systemd's invocation ID of the start. It is "" if elastic-etcd ran in a different unit than etcd.
	Invocation string              `json:"invocation,omitempty"`
	Binary     string              `json:"binary"`
	Settings   map[string]string   `json:"settings"` // digests of the values, because a value may be a password
	CAs        map[string][]string `json:"cas"`      // by the flag that names their file
	// Listeners are the client URLs at which etcd listens. They are not compared, because a change shows in Settings.
	Listeners []string `json:"listeners,omitempty"`
}

var caFlags = []string{"trusted-ca-file", "peer-trusted-ca-file"}

// inputsOf returns the inputs of a start with these settings.
func inputsOf(s settings.Settings) inputs {
	etcd := s.EtcdConf
	p := s.Policy
	in := inputs{Binary: binaryOf(s), Settings: map[string]string{}, CAs: map[string][]string{}, Listeners: serving.Listeners(etcd)}

	values := etcd.PersistentSettings()
	for _, derived := range s.Derived {
		values[derived.Flag] = derived.Value
	}

	values["name"] = p.Name
	values["data-dir"] = p.DataDir
	values["wal-dir"] = p.WALDir
	values["initial-advertise-peer-urls"] = strings.Join(p.PeerURLs, ",")
	if s.Prioritized { // systemd applies most of the priority settings only at a start
		values["priority"] = "yes"
	}

	for name, value := range values {
		if value != "" {
			in.Settings[name] = digest([]byte(value))
		}
	}

	for _, flag := range caFlags {
		in.CAs[flag] = casIn(etcd.Path(flag))
	}

	return in
}

// binaryOf identifies the etcd of a start.
func binaryOf(s settings.Settings) string {
	program := cmp.Or(s.Etcd.Chosen.Etcd, s.EtcdConf.Program())
	switch {
	case s.EtcdConf.ImageVersion() != "":
		return s.EtcdConf.ImageVersion()
	case s.EtcdBinary != "" && s.EtcdBinary != program: // a wrapper script starts etcd
		return programDigest(program) + " " + programDigest(s.EtcdBinary)
	}
	return programDigest(program)
}

func digest(b []byte) string { return fmt.Sprintf("%.16x", sha256.Sum256(b)) }

// programDigest identifies a program by its size and its first 64 KiB, which contain the build ID. A copy therefore
// counts as the same program, and neither a start nor the timer has to read 25 MB.
func programDigest(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return "missing"
	}

	f, err := os.Open(path)
	if err != nil {
		return "unreadable"
	}
	defer f.Close()

	head, _ := io.ReadAll(io.LimitReader(f, 64<<10)) // a short read gives a different digest, and so counts as a change
	return fmt.Sprintf("%d-%s", info.Size(), digest(head))
}

// casIn returns a sorted list with a name for each certificate in a file. A CA that is derived from a secret is named
// by the ID of that secret, so that the list can be compared with that of Certs.Trusted. Any other is named by a
// digest.
func casIn(path string) (names []string) {
	if path == "" {
		return nil
	}

	text, _ := boundedfile.Read(path) // Check reports a file that cannot be read
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		name := digest(block.Bytes)
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && secret.IssuerOf(cert) != "" {
			name = secret.IssuerOf(cert)
		}
		names = append(names, name)
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// recordPath returns the file that records a unit's inputs. It is below /run, because it is meaningless after a
// reboot.
func recordPath(t *etcdunit.Target) string {
	return filepath.Join(t.HostRoot, "/run/elastic-etcd", t.Name+".started")
}

// RecordStart records the inputs with which the unit's etcd is about to start. s.Etcd must include the package that this
// start has chosen.
func RecordStart(s settings.Settings, t *etcdunit.Target) error {
	in := inputsOf(s)
	in.Invocation = t.OwnInvocation()
	return atomicfile.WriteJSON(recordPath(t), in, 0o600)
}

// runningInputs returns the inputs of the etcd that a unit runs, if its start has recorded them.
func runningInputs(t *etcdunit.Target) (in inputs, known bool) {
	in, err := atomicfile.ReadJSON[inputs](recordPath(t))
	if err != nil {
		return inputs{}, false
	}

	return in, in.Invocation == "" || in.Invocation == t.Unit.Invocation
}
