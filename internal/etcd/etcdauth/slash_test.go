package etcdauth

import (
	"strings"
	"testing"
)

// TestAdviceForPrefix checks which prefix or flag the output suggests, and that the rights are those that were asked for.
func TestAdviceForPrefix(t *testing.T) {
	for _, c := range []struct{ name, prefixes, note, warning string }{
		{"app", "/app/", "--prefix /app, which also covers keys such as /app2.", ""},
		{"app", "/app", "", ""},
		{"app", "/app/ /a", "", ""},
		{"app", "/", "", ""},
		{"app", "_/", "", ""},
		{"pg", "/service/", "", ""},
		{"patroni", "/db/", "", ""},
		{"proxy", "traefik/", "", "--prefix traefik"},
		{"proxy", "/traefik", "", "--prefix traefik"},
		{"traefik", "/edge/", "", "--prefix edge"},
		{"traefik", "traefik", "", ""},
		{"k8s", "/registry/", "", "--no-password and --replace"},
	} {
		prefixes := strings.Fields(c.prefixes)
		client, err := NewClientOf(c.name, prefixes, false)
		if err != nil || len(client.Rights) != len(prefixes) || client.Rights[0].Key != prefixes[0] {
			t.Fatalf("%+v: %+v, %v", c, client, err)
		}
		issued := Issued{Client: client, Out: "/out"}
		text, warnings := issued.Text(), ""
		for _, w := range issued.Warnings() {
			warnings += w.String()
		}
		if strings.Contains(text, "final slash") != (c.note != "") || !strings.Contains(text, c.note) {
			t.Errorf("%+v: %s", c, text)
		}
		if (warnings == "") != (c.warning == "") || !strings.HasSuffix(warnings, c.warning) {
			t.Errorf("%+v: %s", c, warnings)
		}
	}
}

func TestFlagsForKubernetes(t *testing.T) {
	for prefix, want := range map[string]string{"/registry/": "/registry", "/": "/registry", "/second/": "/second", "stolon/": ""} {
		client, _ := NewClientOf("k8s", []string{prefix}, false)
		text := Issued{Client: client.WithoutPassword(), Out: "/out"}.Text()
		if strings.Contains(text, "\n--etcd-prefix="+want+"\n--etcd-compaction-interval=0\n") != (want != "") {
			t.Errorf("%s: %s", prefix, text)
		}
	}
}
