package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// TestResolution compares the settings that five commands resolve on each sample host with testdata/resolution.txt. For
// all hosts but the first, that file lists only the differences from the first. A changed line means that some host
// would behave differently after an update of elastic-etcd.
func TestResolution(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, because only root's files are trusted")
	}

	if root := os.Getenv(wiredRootEnv); root != "" {
		resolveWiredHosts(t, root)
		return
	}

	const file = "testdata/resolution.txt"

	var got []string
	first := map[string]facts{}
	for i, sample := range sampleHosts() {
		h := install(t, sample)
		text := "== " + h.name + "\n"
		for _, command := range []struct {
			name    string
			resolve func() facts
		}{{"plan", h.plan}, {"check-config", h.checkConfig}, {"maintain", h.maintain}, {"config set", h.configSet}, {"apply", h.apply}} {
			resolved := h.asUser(command.resolve)
			text += command.name + "\n" + resolved.differences(first[command.name])
			if i == 0 {
				first[command.name] = resolved
			}
		}
		got = append(got, text)
	}

	isComplete := *update || !testing.Short()
	if isComplete {
		got = append(got, wiredResolutions(t)...)
	}

	if *update {
		succeed(t, os.WriteFile(file, []byte(strings.Join(got, "\n")), 0o644))
	}

	recorded, err := os.ReadFile(file)
	succeed(t, err)
	want := strings.Split(string(recorded), "\n\n")
	if isComplete && len(got) != len(want) {
		t.Fatalf("there are %d hosts, want the %d of %s", len(got), len(want), file)
	}

	for i := range got {
		if strings.TrimSpace(got[i]) != strings.TrimSpace(want[i]) {
			t.Errorf("resolved:\n%s\nwant:\n%s", got[i], want[i])
		}
	}
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// installedHost is a sampleHost whose files exist.
type installedHost struct {
	sampleHost
	t    *testing.T
	root string
}

func install(t *testing.T, h sampleHost) installedHost {
	files := map[string]string{"proc/cmdline": h.kernel}
	maps.Copy(files, h.files)
	if h.conf != "" {
		files[confFile] = h.conf
	}

	root := configuredHost(t, files)
	succeed(t, os.WriteFile(root+"/secret", []byte(secret.New().Reveal()+"\n"), 0o600))
	if h.cluster != nil {
		saveClusterSettings(t, root, h.cluster)
	}

	succeed(t, os.Chmod(filepath.Dir(root), 0o755))
	for path, mode := range h.modes {
		succeed(t, os.Chmod(filepath.Join(root, path), mode))
	}

	return installedHost{h, t, root}
}

func (h installedHost) asUser(resolve func() facts) (resolved facts) {
	if h.asNobody {
		succeed(h.t, account.Account{UID: 65534, GID: 65534}.Do(func() error { resolved = resolve(); return nil }))
	} else {
		resolved = resolve()
	}

	for name, value := range resolved {
		resolved[name] = strings.ReplaceAll(value, h.root, "$DIR")
	}
	return resolved
}

func (h installedHost) words(text string) []string {
	return strings.Fields(strings.ReplaceAll(text, "$DIR", h.root))
}

// unit returns etcd's unit, as systemd has it after the generator has run.
func (h installedHost) unit() *etcdunit.Target {
	u := generator.Unit{
		Name: generator.DefaultUnit, Loaded: true, Command: []string{"/nonexistent/etcd"},
		Environment:      map[string]string{},
		EnvironmentFiles: []string{filepath.Join(h.root, unitEnvFile)},
		DropIns:          []string{generator.DropInPath("/run/systemd/generator", generator.DefaultUnit, generator.WiringName)},
	}
	for _, variable := range h.words(h.unitEnv) {
		name, value, _ := strings.Cut(variable, "=")
		u.Environment[name] = value
	}

	if conf, _ := conffile.Read(h.root); conf != nil { // the commands report the error
		u = conf.AddTo(u)
	}

	return etcdunit.Of(u)
}

// resolution is the part of a command that resolves its settings.
type resolution func(context.Context, *app, *cli.Command) (settings.Settings, error)

// run parses a command line, and resolves the settings in place of the command's action.
func (h installedHost) run(line string, env []string, wrap func(*configLoader, cli.ActionFunc) cli.ActionFunc, resolve resolution) facts {
	var stderr strings.Builder
	a := newApp(input{env: append(h.words(h.env), env...), hostRoot: h.root}, io.Discard, &stderr)
	root := a.root()
	command := root
	for _, word := range h.words(line) {
		if sub := command.Command(word); sub != nil {
			command = sub
		}
	}

	resolved := facts{}
	command.Action = wrap(a.loader, func(ctx context.Context, c *cli.Command) error {
		s, err := resolve(ctx, a, c)
		if err == nil {
			resolved.addSettings(s)
			resolved.add("--defrag", reflect.ValueOf(c.String("defrag")))
		}
		return err
	})

	args := append([]string{"elastic-etcd"}, respell(root, h.words(line+" "+h.flags))...)
	resolved.addError(root.Run(h.t.Context(), args))
	resolved.add("stderr", reflect.ValueOf(stderr.String()))
	return resolved
}

func (h installedHost) plan() facts {
	return h.run("plan", nil, (*configLoader).withReadableConfig, func(ctx context.Context, a *app, _ *cli.Command) (settings.Settings, error) {
		t, err := a.resolver.etcdUnit(ctx)
		if err != nil {
			return settings.Settings{}, err
		}
		return a.resolver.settingsWithBootstrapPermit(ctx, t.Next(), confload.DryRun)
	})
}

func (h installedHost) maintain() facts {
	return h.run("maintain", nil, (*configLoader).withWholeConfig, func(ctx context.Context, a *app, _ *cli.Command) (settings.Settings, error) {
		return (&maintainCmd{app: a}).memberSettings(ctx, h.unit())
	})
}

func (h installedHost) configSet() facts {
	proposed := h.proposed
	if proposed == nil {
		proposed = clusterconf.Values{clusterconf.Quota: "3000000000", clusterconf.DeadAfter: "3m"}
	}
	return h.run("config set", nil, (*configLoader).withWholeConfig, func(ctx context.Context, a *app, _ *cli.Command) (settings.Settings, error) {
		return a.loader.layers().NextStart(ctx, h.unit().WithProposal(proposed))
	})
}

// apply gets the files as variables from systemd, and the kernel's parameters as flags from the generator.
func (h installedHost) apply() facts {
	t := h.unit()
	var env []string
	for name, value := range t.Unit.Process().Environ {
		env = append(env, name+"="+value)
	}

	kernel, err := generator.ReadCmdline(h.root)
	succeed(h.t, err)

	line := "apply " + strings.Join(kernel.Flags, " ")
	return h.run(line, env, (*configLoader).withEnv, func(ctx context.Context, a *app, c *cli.Command) (settings.Settings, error) {
		if err := t.CheckEnvironment(); err != nil { // the filter itself needs systemd
			return settings.Settings{}, err
		}
		return (&applyCmd{app: a}).resolve(ctx, c, t.Next())
	})
}

func (h installedHost) checkConfig() facts {
	conf, err := conffile.Read(h.root)
	if conf == nil {
		return facts{"error": "no configuration"}
	}

	resolved := facts{}
	resolved.add("findings", reflect.ValueOf(conf.Mistakes(err, knownNames())))

	s, err := configChecker().Settings(h.t.Context(), conf)
	resolved.addError(conf.Locate(err))
	if err == nil {
		resolved.addSettings(s)
	}

	return resolved
}

// facts are the values that are not zero, by the path of their field.
type facts map[string]string

func (f facts) addError(err error) {
	if err != nil {
		f["error"] = fmt.Sprintf("%q, exit status %d", err, exit.Code(err))
	}
}

// addSettings leaves out what depends on the machine or on chance.
func (f facts) addSettings(s settings.Settings) {
	s.Sources.Digest = "" // a hash of the sources, which are recorded themselves
	for name := range strings.FieldsSeq(`Policy Sources Endpoints ClientPort Client Peer PeerAutoTLS BalancerName OwnClientURLs Warnings
		Credentials Etcd Backup Timeout HistoryDir SyntaxErrors StartWarnings DeclinesAuth Prioritized PeerProxy TrustsUnsigned`) {
		f.add(name, reflect.ValueOf(s).FieldByName(name))
	}

	for _, d := range s.Derived {
		f["etcd --"+d.Flag] = d.Value
	}

	for name, v := range s.HostValues {
		f[string(name)] = strings.TrimSpace(fmt.Sprintf("%q from %s %s", v.Value, v.Source, v.Place))
	}

	f.add("Cluster.Values", reflect.ValueOf(s.Cluster.Values))
	f.add("Cluster.ReadErr", reflect.ValueOf(s.Cluster.ReadErr != nil))
	f.add("WrapperPassesEnv", reflect.ValueOf(s.EtcdConf.WrapperPassesEnv))
	f.add("AWS_REGION", reflect.ValueOf(s.Bucket.Env.Get("AWS_REGION")))
}

func (f facts) add(path string, v reflect.Value) {
	if v.IsZero() {
		return
	}

	switch v.Kind() {
	case reflect.Func:
	case reflect.Pointer, reflect.Interface:
		f.add(path, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() && field.Name != "Env" {
				f.add(path+"."+field.Name, v.Field(i))
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			f.add(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
		}
	case reflect.String:
		f[path] = fmt.Sprintf("%q", v)
	default:
		f[path] = fmt.Sprint(v)
	}
}

// differences returns a line for each fact that is not as in base.
func (f facts) differences(base facts) string {
	var lines []string
	for name, value := range f {
		if value != base[name] {
			lines = append(lines, "  "+name+" = "+value+"\n")
		}
	}

	for name := range base {
		if f[name] == "" && f["error"] == "" {
			lines = append(lines, "  "+name+" is unset\n")
		}
	}

	slices.Sort(lines)
	return strings.Join(lines, "")
}
