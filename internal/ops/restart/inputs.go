package restart

import (
	"cmp"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// inputs are what etcd reads only when it starts. Its certificates are not among them, because it
// reads those at each handshake.
//
// Each start records them, since the process cannot be asked: the sandbox of maintain hides its
// variables, and a file that it has read may have changed since.
type inputs struct {
	// Invocation is systemd's ID of the start, or "" if another unit has decided for it.
	Invocation string              `json:"invocation,omitempty"`
	Binary     string              `json:"binary"`
	Settings   map[string]string   `json:"settings"` // digests, as a value may be a password
	CAs        map[string][]string `json:"cas"`      // by the flag of their file
	// Listeners are the client URLs at which it listens. Settings has their changes.
	Listeners []string `json:"listeners,omitempty"`
}

var caFlags = []string{"trusted-ca-file", "peer-trusted-ca-file"}

// inputsOf returns the inputs of a start with these settings.
func inputsOf(s settings.Settings) inputs {
	etcd, p := s.EtcdConf, s.Policy
	in := inputs{Binary: binaryOf(s), Settings: map[string]string{}, CAs: map[string][]string{}, Listeners: serving.Listeners(etcd)}
	values := etcd.Lasting()
	for _, derived := range s.Derived {
		values[derived.Flag] = derived.Value
	}
	maps.Copy(values, map[string]string{"name": p.Name, "data-dir": p.DataDir, "wal-dir": p.WALDir, "initial-advertise-peer-urls": strings.Join(p.PeerURLs, ",")})
	if s.Prioritized { // systemd sets most of it only at a start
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
	case s.EtcdBinary != "" && s.EtcdBinary != program: // the etcd behind a script
		return programDigest(program) + " " + programDigest(s.EtcdBinary)
	}
	return programDigest(program)
}

func digest(b []byte) string { return fmt.Sprintf("%.16x", sha256.Sum256(b)) }

// programDigest identifies a program by its size and its beginning, which has the ID of the build. So
// a copy is the same program, and neither a start nor the timer reads 25 MB.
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
	head, _ := io.ReadAll(io.LimitReader(f, 64<<10)) // a part is another digest, and so a change
	return fmt.Sprintf("%d-%s", info.Size(), digest(head))
}

// casIn names the certificates in a file, sorted: that of a secret by its ID, and others by a digest.
func casIn(path string) (names []string) {
	if path == "" {
		return nil
	}
	text, _ := boundedfile.Read(path) // the check of the start names a file that cannot be read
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

// recordPath is below /run, because no etcd outlives a boot.
func recordPath(t *etcdunit.Target) string {
	return filepath.Join(t.HostRoot, "/run/elastic-etcd", t.Name+".started")
}

// RecordStart records with what the etcd of a unit starts now.
func RecordStart(h host.View, t *etcdunit.Target) error {
	s := h.Config().Settings
	s.Etcd = h.Config().Etcd.Source // with the package that the decision has chosen
	in := inputsOf(s)
	if t.Gates {
		in.Invocation = t.Unit.Invocation
	}
	text, err := json.Marshal(in)
	if err == nil {
		_, err = atomicfile.Write(recordPath(t), append(text, '\n'), 0o600)
	}
	return err
}

// runningInputs returns the inputs of the etcd that a unit runs, if its start has recorded them.
func runningInputs(t *etcdunit.Target) (in inputs, known bool) {
	text, err := boundedfile.Read(recordPath(t))
	if err != nil || json.Unmarshal(text, &in) != nil {
		return inputs{}, false
	}
	return in, in.Invocation == "" || in.Invocation == t.Unit.Invocation
}
