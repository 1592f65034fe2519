package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
)

func runsContainer(h *testHost, _ *Request) {
	h.command = "docker run -v /etc/ssl/certs:/etc/ssl/certs:ro quay.io/coreos/etcd:v3.6.18 etcd"
	h.write("/etc/ssl/certs/ca-certificates.crt", "", 0o644)
}

func TestTLSDirOfContainer(t *testing.T) {
	for name, c := range map[string]struct{ volume, flag, want string }{
		"hidden":          {want: "/etc/ssl/certs/elastic-etcd"},
		"given":           {flag: "/etc/mine", want: "/etc/mine"},
		"already mounted": {volume: "-v /var/lib/elastic-etcd/tls:/var/lib/elastic-etcd/tls"},
	} {
		h := newHost(t)
		req := h.request().with("tls-dir", c.flag)
		runsContainer(h, &req)
		h.command = strings.Replace(h.command, "run", "run "+c.volume, 1)
		_, err := h.run(req)
		h.must(err)

		if got := conffile.ReadHost(h.root).Variables().Get("ELASTIC_ETCD_TLS_DIR"); got != c.want {
			t.Errorf("%s: the directory is %q, want %q", name, got, c.want)
		}
	}
}
