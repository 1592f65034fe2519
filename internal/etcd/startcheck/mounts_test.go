package startcheck

import (
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestContainerMustSeeItsCertificates(t *testing.T) {
	const certs, image = membercerts.Dir("/srv/none/tls"), " quay.io/coreos/etcd:v3.6.18 etcd"
	for command, want := range map[string]struct{ dir, problem string }{
		"docker run -v /var/lib/etcd:/var/lib/etcd" + image:           {certs.Path(""), "fails"},
		"docker run -v /srv/other:/srv/none/tls" + image:              {certs.Path(""), "fails"},
		"docker run -v /srv/none/tls:/srv/none/tls:ro" + image:        {certs.Path(""), ""},
		"docker run -v /srv:/host -v /srv:/srv" + image:               {certs.Path(""), ""},
		"docker run --mount type=bind,src=/srv/none,dst=/mnt" + image: {"/mnt/tls", ""},
		"docker run --volumes-from other" + image:                     {certs.Path(""), ""},
		"docker create" + image:                                       {certs.Path(""), ""},
		"docker compose up etcd":                                      {certs.Path(""), ""},
		"sh -c 'docker run -v $(volumes)" + image + "'":               {certs.Path(""), ""},

		"sh -c 'docker run -v $ETCD_PEER_CERT_FILE:$ETCD_PEER_CERT_FILE" + image + "'": {certs.Path(""), ""},
	} {
		u := generator.Unit{Name: "etcd.service", Command: generator.Split(command)}
		conf := etcdconf.OfUnit(u, "")
		path := conf.PathForEtcd(certs.Path(membercerts.MemberFile))
		if path != membercerts.Dir(want.dir).Path(membercerts.MemberFile) {
			t.Errorf("%s: etcd gets %s, want a file in %s", command, path, want.dir)
		}

		conf, _ = conf.With([]joiner.Setting{{Flag: "peer-cert-file", Value: path}})
		found := check{Etcd: Of(u, conf)}
		found.Certs = certs
		found.certMounts()

		got := ""
		for _, p := range found.problems {
			got += map[bool]string{true: "warns", false: "fails"}[p.Uncertain]
		}
		if got != want.problem {
			t.Errorf("%s: got %v, want %q", command, found.problems, want.problem)
		}
	}
}
