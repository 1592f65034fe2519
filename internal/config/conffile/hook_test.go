package conffile

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestHookFlagsAsVariables(t *testing.T) {
	for line, want := range map[string]string{
		"apply --hosts a,b -name=n1":            "NAME=n1 HOSTS=a,b",
		"--standby apply --cluster-size -1":     "CLUSTER_SIZE=-1 STANDBY=true",
		"apply --gate --unit=db -v 2 --new":     "INITIAL_CLUSTER_STATE=new",
		"apply --new= --group= --name=":         "NAME=",
		"apply --group --group=":                "GROUP=true",
		"apply --new=false":                     "",
		"apply --unrelated a --unrelated=b":     "UNRELATED=a,b",
		"apply --timeout=1m --timeout=2m --":    "TIMEOUT=2m TIMEOUT=1m",
		"apply --initial-cluster a=http://a:23": "INITIAL_CLUSTER=a=http://a:23",
	} {
		got := strings.Join(ParseHookFlags(strings.Fields(line)).Variables(), " ")
		if got = strings.ReplaceAll(got, environ.Prefix, ""); got != want {
			t.Errorf("%q gives %q, want %q", line, got, want)
		}
	}
}

func TestPasswordOfAHookStaysPrivate(t *testing.T) {
	flags := ParseHookFlags([]string{"apply", "--user", "root:secret", "--name=n1"})
	if got := flags.ForPromote(); !slices.Equal(got, []string{"--name=n1"}) {
		t.Errorf("promote gets %q", got)
	}

	root := t.TempDir()
	if err := (HookStart{Unit: "db.service", Flags: flags}).Save(root); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(string(hookstate.HookFileOf(root, "db.service"))); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the record is %v: %v", info, err)
	}
}

func TestCommandsFollowAnEditedHook(t *testing.T) {
	const recorded = environ.Prefix + "NAME=recorded"
	for name, c := range map[string]struct{ then, now, want string }{
		"unchanged":      {"/bin/elastic-etcd apply $LATE", "/bin/elastic-etcd apply $LATE", "recorded"},
		"edited":         {"/bin/elastic-etcd apply --name=a", "/bin/elastic-etcd apply --name=${EDITED}", "edited"},
		"never started":  {"", "/bin/elastic-etcd apply --name=new", "new"},
		"removed":        {"/bin/elastic-etcd apply --name=a", "/bin/mkdir /data", "no hook"},
		"script":         {"/bin/hook a", "/bin/hook b", "recorded"},
		"removed script": {"/bin/hook a", "/bin/mkdir /data", "no hook"},
	} {
		u := generator.Unit{Name: "db.service", File: filepath.Join(t.TempDir(), "db.service"), Environment: map[string]string{"EDITED": "edited"}}
		if err := os.WriteFile(u.File, []byte("[Service]\nExecStartPre=+"+c.now+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		u.Prelude = [][]string{strings.Fields(c.now)}
		if strings.Contains(c.now, "elastic-etcd") {
			u.Decision = u.Prelude[0]
		}

		got := "no hook"
		if h := currentHook(u, u, hookstate.Hook{Command: strings.Fields(c.then), Variables: []string{recorded}}); h != nil {
			got = h.flags.Get(environ.OfFlag("name"))
		}
		if got != c.want {
			t.Errorf("%s: the name is %q, want %q", name, got, c.want)
		}
	}
}

// rootWithHooks returns a host whose units have the sample of the record, which is never rewritten.
func rootWithHooks(t *testing.T, units ...string) string {
	sample, err := os.ReadFile("../../state/statedir/testdata/format1.hook")
	if err != nil {
		t.Fatal(err)
	}

	root := t.TempDir()
	for _, unit := range units {
		if _, err := generator.Write(string(hookstate.HookFileOf(root, unit)), sample, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestWhichHookACommandUses(t *testing.T) {
	for name, c := range map[string]struct {
		hooked      []string
		given, want string
	}{
		"the only one":   {[]string{"a.service"}, "", "a.service"},
		"one of several": {[]string{"a.service", "b.service"}, "b.service", "b.service"},
		"several":        {[]string{"a.service", "b.service"}, "", ""},
		"another unit":   {[]string{"a.service"}, "b.service", ""},
	} {
		got := ""
		if conf := ReadHost(rootWithHooks(t, c.hooked...)).For(c.given).Config; conf != nil {
			got = conf.Unit
		}
		if got != c.want {
			t.Errorf("%s: the unit is %q, want %q", name, got, c.want)
		}
	}
}

func TestFlagsOfAHookOverrideTheFiles(t *testing.T) {
	root := rootWithHooks(t, generator.DefaultUnit)
	if _, err := generator.Write(root+mainFile, []byte("ELASTIC_ETCD_HOSTS=other\nELASTIC_ETCD_TIMEOUT=1m\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	conf := ReadHost(root)
	if conf.Err != nil {
		t.Fatal(conf.Err)
	}
	for flag, want := range map[string]string{"hosts": "10.0.0.1,10.0.0.2,10.0.0.3", "timeout": "1m"} {
		if got := conf.Variables().Get(environ.OfFlag(flag)); got != want {
			t.Errorf("--%s is %q, want %q", flag, got, want)
		}
	}
}
