package confload

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

func TestMissingBinaryOfScriptStopsOnlyAHostWithoutData(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/run", []byte("#!/usr/bin/perl\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	unit := generator.Unit{
		Name: "etcd.service", Loaded: true, Command: []string{dir + "/run"},
		Environment: map[string]string{"ETCD_NAME": "n1", "ETCD_DATA_DIR": dir},
	}
	in := Input{Options: defaults(), Unit: etcdunit.Of(unit).Next(), Root: dir}
	in.Options.EtcdBinary = dir + "/etcd-v3.5.21/etcd"

	if _, err := Resolve(t.Context(), in, DryRun); err == nil {
		t.Error("error without data = nil, want one about --etcd-binary")
	}

	if _, err := atomicfile.Write(dir+"/member/snap/db", nil, 0o600); err != nil {
		t.Fatal(err)
	}

	if _, err := Resolve(t.Context(), in, DryRun); err != nil {
		t.Errorf("error with data = %v, want nil", err)
	}
}
