package etcdunit

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRejectUntrusted: if another user owns a file of the unit, a variable is only accepted if root has written the same
// value, whatever the file contains now.
func TestRejectUntrusted(t *testing.T) {
	trusted := map[string]string{"ELASTIC_ETCD_DISCOVERY": "http://disco/1", "ELASTIC_ETCD_NAME": ""}
	strangers := []error{&boundedfile.Changeable{Path: "/etc/default/etcd", Why: "belongs to user 104", Mend: "chown root /etc/default/etcd"}}
	for _, c := range []struct {
		env     environ.Vars
		refused string
	}{
		{environ.Vars{"ELASTIC_ETCD_DISCOVERY=http://disco/1", "ETCD_NAME=x", "PATH=/evil", "ELASTIC_ETCD_NAME="}, ""},
		{environ.Vars{"ELASTIC_ETCD_DISCOVERY=http://evil/1"}, "ELASTIC_ETCD_DISCOVERY"},
		{environ.Vars{"ELASTIC_ETCD_DISCOVERY="}, "ELASTIC_ETCD_DISCOVERY"},
		{environ.Vars{"ELASTIC_ETCD_LOG_DIR=", "ELASTIC_ETCD_DISCOVERY_COMMAND=/bin/evil"}, "ELASTIC_ETCD_DISCOVERY_COMMAND, ELASTIC_ETCD_LOG_DIR"},
		{environ.Vars{"ELASTIC_ETCD_DISCOVERY=http://disco/1", "ELASTIC_ETCD_DISCOVERY=http://evil/1"}, "ELASTIC_ETCD_DISCOVERY"},
	} {
		err := rejectUntrusted(c.env, trusted, strangers)
		var f *exit.Error
		switch {
		case c.refused == "" && err != nil:
			t.Errorf("%q: %v", c.env, err)
		case c.refused != "" && (!errors.As(err, &f) || f.Code != joiner.ExitNeedsHuman || !strings.HasPrefix(err.Error(), c.refused+" refused: ") || !strings.Contains(err.Error(), "chown root /etc/default/etcd")):
			t.Errorf("%q: %v, want %s refused", c.env, err, c.refused)
		}
	}
}

// TestTrustedOnly: variables that another user may have set reach neither this process nor
// its children.
func TestTrustedOnly(t *testing.T) {
	got := trustedOnly(environ.Vars{"PATH=/evil", "LD_PRELOAD=/evil.so", "DBUS_SYSTEM_BUS_ADDRESS=unix:path=/evil", "SSL_CERT_FILE=/evil", "NOTIFY_SOCKET=/evil", "ETCD_NAME=n1", "HTTPS_PROXY=http://evil"},
		map[string]string{"HTTPS_PROXY": "http://proxy"})
	want := environ.Vars{"ETCD_NAME=n1", "HTTPS_PROXY=http://proxy", "NOTIFY_SOCKET=/run/systemd/notify", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
