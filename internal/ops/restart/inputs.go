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
	etcd, p := s.EtcdConf, s.Policy
	in := inputs{Binary: binaryOf(s), Settings: map[string]string{}, CAs: map[string][]string{}, Listeners: serving.Listeners(etcd)}
	values := etcd.PersistentSettings()
	for _, derived := range s.Derived {
		values[derived.Flag] = derived.Value
	}
	maps.Copy(values, map[string]string{"name": p.Name, "data-dir": p.DataDir, "wal-dir": p.WALDir, "initial-advertise-peer-urls": strings.Join(p.PeerURLs, ",")})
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

// casIn identifies the certificates in a file: the CA of a secret by the secret's ID, and any other by a digest. The
// result is sorted.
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

// RecordStart records the inputs with which the unit's etcd is about to start.
func RecordStart(h *host.Host, t *etcdunit.Target) error {
	s := h.Settings
	s.Etcd = h.Etcd.Source // includes the package that this start has chosen
	in := inputsOf(s)
	if t.IsExecCondition { // this process runs in etcd's unit, as its ExecCondition=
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
