package confload

import (
	"strings"
	"testing"
)

func TestIgnoredSettings(t *testing.T) {
	named := func(in *Input) { in.Options.Name, in.Options.Given.Name = "n1", true }
	listed := func(in *Input) { in.Options.Fleet.Hosts, in.Options.Fleet.Address = "db1=127.0.0.1", "127.0.0.1" }
	peerURL := func(in *Input) { in.Options.PeerURLs, in.Options.Given.PeerURLs = "http://10.0.0.1:2380", true }
	for _, c := range []struct {
		variable string
		flags    []func(*Input)
		want     string // "" for no warning
	}{
		{"NAME=renamed", []func(*Input){listed}, `is ignored, because --hosts (ELASTIC_ETCD_HOSTS) sets "db1"`},
		{"NAME=renamed", []func(*Input){named}, `is ignored, because --name (ELASTIC_ETCD_NAME) sets "n1"`},
		{"NAME=renamed", nil, ""},
		{"NAME=db1", []func(*Input){listed}, ""},
		{"NAME=default", []func(*Input){listed}, ""},
		{"NAME=default", []func(*Input){listed, named}, `the name "db1" in --hosts is ignored`},
		{"DATA_DIR=/srv/other", []func(*Input){named}, `ETCD_DATA_DIR="/srv/other"`},
		{"DATA_DIR=/var/lib/etcd/default", []func(*Input){named}, ""},
		{"INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.9:2380", []func(*Input){named, peerURL}, `sets "http://10.0.0.1:2380"`},
		{"INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380", []func(*Input){named, peerURL}, ""},
	} {
		in := Input{Options: defaults(), Unit: unitWith(c.variable), Root: t.TempDir()}
		in.Options.DataDir, in.Options.Given.DataDir = in.Root+"/data", true
		for _, set := range c.flags {
			set(&in)
		}
		s, err := Resolve(t.Context(), in, DryRun)
		got := strings.Join(s.Ignored, "\n")
		if err != nil || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, %v; want %q", c.variable, got, err, c.want)
		}
	}
}
