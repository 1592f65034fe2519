package startcheck

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/sys/selinux/selinuxtest"
)

func TestLabels(t *testing.T) {
	const (
		unpacked = "/usr/lib/example/3.6/etcd"
		packaged = "/usr/libexec/example/etcd"
		moved    = "/opt/bin/example/etcd"
		confined = "/opt/example/etcd"
		shell    = "/opt/example/sh"
		key      = "/etc/example/key.pem"
		data     = "/var/lib/example"
	)
	kernel := selinuxtest.Enforcing{unpacked: "lib_t", packaged: "bin_t", moved: "admin_home_t", confined: "etcd_exec_t", shell: "shell_exec_t", key: "admin_home_t", data: "admin_home_t"}
	for name, c := range map[string]struct {
		command  []string
		packaged string
		around   generator.Execution
		cure     string
	}{
		"a program":                {command: []string{packaged}},
		"a library":                {command: []string{unpacked}, cure: "chcon -t bin_t " + unpacked},
		"moved from /root":         {command: []string{moved}, cure: "restorecon -F " + moved},
		"a package replaces it":    {command: []string{unpacked}, packaged: packaged},
		"a library replaces it":    {command: []string{packaged}, packaged: unpacked, cure: "chcon -t bin_t " + unpacked},
		"a shell starts a library": {command: []string{shell, "-c", unpacked}, packaged: unpacked},
		"SELinuxContext=":          {command: []string{unpacked}, around: generator.Execution{OwnDomain: true}},
		"another root":             {command: []string{unpacked}, around: generator.Execution{OwnRoot: true}},
		"elastic-etcd itself":      {command: []string{packaged}, around: generator.Execution{Decider: moved}, cure: "restorecon -F " + moved},
		"a credential":             {command: []string{packaged}, around: generator.Execution{Credentials: []string{key}}, cure: "restorecon -F " + key},
		"a confined etcd":          {command: []string{confined}, cure: "restorecon -R -F " + data},
	} {
		u := generator.Unit{Name: "example.service", Command: c.command, Execution: c.around}
		check := check{Etcd: Of(u, etcdconf.OfUnit(u, ""))}
		check.SELinux, check.DataDir = kernel, data
		check.labels(c.packaged)
		got := check.problems
		cured := len(got) == 1 && got[0].IsFatal() && strings.HasSuffix(got[0].Text, " "+c.cure)
		if (c.cure == "" && len(got) > 0) || (c.cure != "" && !cured) {
			t.Errorf("%s: got %+v, want the fix %q", name, got, c.cure)
		}
	}
}
