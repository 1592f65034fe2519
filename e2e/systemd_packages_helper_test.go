package e2e

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// packagesDir has a directory for each minor of etcd.
const packagesDir = "/usr/lib/elastic-etcd/etcd"

// addEtcdPackages gives a machine, on or off, the programs of the packages of these minors, as far as
// they have been built.
func (f *fleet) addEtcdPackages(m *machine.Machine, minors ...string) {
	f.Helper()
	for _, minor := range minors {
		etcd, err := etcds.Binary(minor)
		if err != nil {
			f.Fatal(err)
		}
		for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
			program := filepath.Join(filepath.Dir(etcd), name)
			if _, err := os.Stat(program); err == nil {
				m.Copy(program, filepath.Join(packagesDir, minor, name))
			}
		}
	}
}

// wantEtcdProgram checks which file the running etcd of a machine was started from. A package has a link to it.
func (f *fleet) wantEtcdProgram(m *machine.Machine, want string) {
	f.Helper()
	want = strings.TrimSpace(m.Run("readlink", "--canonicalize-missing", want))
	if got := strings.TrimSpace(m.Run("readlink", "/proc/"+show(m, "MainPID")+"/exe")); got != want {
		f.Fatalf("%s runs %s, want %s", m.Name, got, want)
	}
}
