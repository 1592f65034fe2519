package startcheck

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestTLSDirInMounts(t *testing.T) {
	for volumes, want := range map[string]string{
		"/var/lib/etcd:/data /etc/ssl/certs:/etc/ssl/certs": "/etc/ssl/certs/elastic-etcd",
		"/etc/ssl/certs:/etc/ssl/certs /etc/etcd:/conf":     "/etc/etcd/elastic-etcd",
		"/srv/keys:/certs":                          "/srv/keys/elastic-etcd",
		"/var/lib/etcd/tls:/tls":                    "",
		"/run/certs:/certs /var/log/etcd:/log":      "",
		"/usr/share/ca-certificates:/etc/ssl/certs": "",
		"/etc/read-only:/etc/read-only":             "",
		"/etc/a:/certs /run/b:/certs/elastic-etcd":  "",
	} {
		var mounts []launch.Mount
		for volume := range strings.FieldsSeq(volumes) {
			source, target, _ := strings.Cut(volume, ":")
			mounts = append(mounts, launch.Mount{Source: source, Target: target})
		}

		isWritable := func(dir string) bool { return dir != "/etc/read-only" }
		if got := tlsDirIn(mounts, isWritable, "/var/lib/etcd", ""); got != want {
			t.Errorf("%s: got %q, want %q", volumes, got, want)
		}
	}
}

func TestAdviceForAHiddenCertificate(t *testing.T) {
	const certs = membercerts.Dir("/srv/none/tls")
	for volumes, want := range map[string]string{
		"-v /var/lib/etcd:/var/lib/etcd -v /etc:/etc/ssl": "to /etc/elastic-etcd, or add -v",
		"-v /var/lib/etcd:/var/lib/etcd":                  "has no data of etcd, or add -v",
	} {
		u := generator.Unit{Name: "etcd.service", Command: generator.Split("docker run " + volumes + " etcd:v3.6.18 etcd")}
		cert := joiner.Setting{Flag: "peer-cert-file", Value: certs.Path(membercerts.MemberFile)}
		conf, _ := etcdconf.OfUnit(u, "").With([]joiner.Setting{cert})
		found := check{Etcd: Of(u, conf)}
		found.Certs, found.DataDir = certs, "/var/lib/etcd"
		found.certMounts()

		if len(found.problems) != 1 || !strings.Contains(found.problems[0].Text, want) {
			t.Errorf("%s: the problems are %v, want one with %q", volumes, found.problems, want)
		}
	}
}

func TestAdminKeyExposure(t *testing.T) {
	const container = "docker run etcd:v3.6.18 etcd"
	chown := func(key string) error { return os.Chown(key, 232, 232) }
	for name, c := range map[string]struct {
		command, user, dir string
		change             func(key string) error
		want               []string // none for no warning
	}{
		"private":                   {command: container, dir: "data.tls"},
		"with the data of root":     {command: "etcd", dir: "data/tls"},
		"with the data of a user":   {command: "etcd", user: "daemon", dir: "data/tls", want: []string{"among", "remove --tls-dir"}},
		"with a container's data":   {command: container, dir: "data/tls", want: []string{"among", "set --tls-dir"}},
		"given away with the data":  {command: container, dir: "data/tls", change: chown, want: []string{"can read", "set --tls-dir"}},
		"given away in other place": {command: "etcd", dir: "tls", change: chown, want: []string{"can read", "chown root"}},
		"readable for a group": {
			command: "etcd", dir: "tls", change: func(key string) error { return os.Chmod(key, 0o440) },
			want: []string{"can read", "chmod 400"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			u := generator.Unit{Name: "etcd.service", User: c.user, Command: generator.Split(c.command)}
			e := Of(u, etcdconf.OfUnit(u, ""))
			e.DataDir, e.Certs = root+"/data", membercerts.Dir(filepath.Join(root, c.dir))

			key := e.Certs.Path(membercerts.AdminKeyFile)
			err := errors.Join(os.MkdirAll(string(e.Certs), 0o755), os.WriteFile(key, nil, 0o400))
			if err == nil && c.change != nil {
				err = c.change(key)
			}
			if errors.Is(err, os.ErrPermission) {
				t.Skip("SKIPPED: only root can give a file away")
			} else if err != nil {
				t.Fatal(err)
			}

			var got string
			for _, p := range e.Check(t.Context(), Program{}) {
				if strings.Contains(p.Text, membercerts.AdminKeyFile) && !p.IsFatal() {
					got = p.Text
				}
			}
			if len(c.want) == 0 && got != "" {
				t.Errorf("the warning is %q, want none", got)
			}
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("the warning is %q, want %q in it", got, want)
				}
			}
		})
	}
}
