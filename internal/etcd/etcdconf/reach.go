package etcdconf

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Reaches returns an error if a decision is known not to reach etcd. The error says what to change.
// An etcd with data starts all the same, so this is for hosts that found or join.
func (c Config) Reaches(d joiner.EtcdConfig) error {
	_, err := c.trace(d)
	return err
}

// Doubt returns a warning if it is unknown whether a decision reaches etcd, and otherwise "".
func (c Config) Doubt(d joiner.EtcdConfig) string {
	cause, _ := c.trace(d)
	if cause == "" || c.Vouched {
		return ""
	}
	return "it is unknown whether the etcd of " + c.unit.Name + " gets the settings that say how it joins, because " + cause +
		". Without them it founds a cluster of its own: make sure that each start hands the unit's ETCD_ variables to etcd, and then set ELASTIC_ETCD_WRAPPER_PASSES_ENV=true"
}

// trace follows the unit's command as a founder and as a joining host would run it, and compares what
// etcd gets with what was decided. doubt says why it could not be followed.
func (c Config) trace(d joiner.EtcdConfig) (doubt string, err error) {
	switch {
	case c.Launch == NoUnit:
		return "", nil
	case c.File != "":
		return c.traceFile(d)
	case c.Launch == Direct && !c.rewrites():
		return "", c.checkCommand()
	}
	c, _ = c.withoutForwarded()
	join := d
	join.InitialClusterState = joiner.StateExisting
	join.InitialCluster = append(slices.Clone(d.InitialCluster), joiner.Peer{Name: "other", URLs: []string{"http://other.invalid:2380"}})
	var found obstacles
	for _, decision := range []joiner.EtcdConfig{d, join} {
		for _, s := range c.followWith(c.variablesFor(decision)) {
			if c.Launch == Direct { // its command is replaced
				s.Args = nil
			}
			c.compare(s, decision, &found)
		}
	}
	return c.explain(found)
}

// traceFile is trace for an etcd with a configuration file, which must get the path of the copy.
func (c Config) traceFile(d joiner.EtcdConfig) (doubt string, err error) {
	if err := c.checkCommand(); err != nil && !c.Launch.indirect() {
		return "", err
	}
	const variable = "ETCD_CONFIG_FILE"
	merged := FilesOf("", c.unit.Name).Merged
	environ := maps.Clone(c.process.Environ)
	environ[variable] = merged
	var found obstacles
	for _, s := range c.follow(environ, nil) {
		found.doubt = cmp.Or(found.doubt, s.Doubt)
		switch got := c.settingsOf(s)["config-file"]; {
		case got.Text == merged, got.From == Flag && !c.Launch.indirect():
		case got.From == Flag:
			found.add(fmt.Sprintf("remove --config-file from %s, and add %s=%s to /etc/elastic-etcd/elastic-etcd.conf", c.placeOfFlag(s, "config-file"), variable, c.File), "")
			if s.Container != nil && !s.Env[variable].Inherited {
				found.lacks(s, variable)
			}
		case got.From == Variable:
			found.add(fmt.Sprintf("move %s from %s to /etc/elastic-etcd/elastic-etcd.conf", variable, s.Env[variable].At), "")
			if s.Container != nil {
				found.lacks(s, variable)
			}
		default:
			found.lacks(s, variable)
		}
		if onHost, _ := s.Container.HostPath(merged); onHost != merged {
			found.add(fmt.Sprintf("add -v %s:%[1]s:ro after %s %s in %s", filepath.Dir(merged), s.Container.Engine, s.Container.Verb, s.Container.At), "")
		}
		if s.Container != nil {
			c.compareMounted(s, c.inFile(d).DataDir, joiner.Setting{Flag: "data-dir", Value: d.DataDir}, &found)
		}
	}
	return c.explain(found)
}

// followWith returns the ways in which etcd may start once the drop-in has these variables.
func (c Config) followWith(variables joiner.EtcdConfig) []launch.Start {
	environ := maps.Clone(c.process.Environ)
	for _, flag := range bootstrap {
		delete(environ, unitfile.Variable(flag))
	}
	for _, s := range variables.Settings() {
		environ[unitfile.Variable(s.Flag)] = s.Value
	}
	return c.follow(environ, c.ownFile(variables))
}

// variablesFor returns the part of a decision that the unit gets as variables, if its command stays.
func (c Config) variablesFor(d joiner.EtcdConfig) joiner.EtcdConfig {
	if (c.Launch == Direct && c.rewrites()) || c.Launch == NoUnit {
		return d
	}
	// A decision has the paths of the host. What leads etcd to them already must stay as it is.
	if c.Launch.indirect() && d.DataDir == c.Path("data-dir") && d.DataDir != c.Get("data-dir") {
		d.DataDir = c.process.Environ["ETCD_DATA_DIR"]
	}
	if c.Launch.indirect() && d.WALDir == c.Path("wal-dir") && d.WALDir != c.Get("wal-dir") {
		d.WALDir = c.process.Environ["ETCD_WAL_DIR"]
	}
	var clashing []string
	for _, s := range c.followWith(d) {
		for _, a := range parseFlags(s.Args) {
			if _, set := s.Env[unitfile.Variable(a.name)]; set {
				clashing = append(clashing, a.name)
			}
		}
	}
	return withoutFlags(d, clashing)
}

// inFile returns a decision as the copy of the configuration file has it. A decision has the paths of
// the host, and a container keeps those by which it gets there.
func (c Config) inFile(d joiner.EtcdConfig) joiner.EtcdConfig {
	if c.Launch == Container && c.Get("data-dir") != "" {
		d.DataDir = c.Get("data-dir")
	}
	if c.Launch == Container && c.Get("wal-dir") != "" {
		d.WALDir = c.Get("wal-dir")
	}
	return d
}

// ownFile returns the environment file of a decision, if a script or a container reads it. docker
// and podman take quotes for a part of the value, so it has them only where a value needs them.
func (c Config) ownFile(variables joiner.EtcdConfig) []byte {
	quoted, err := unitfile.Render(unitfile.Env, variables, unitfile.Options{})
	if err != nil || c.files == nil || !c.files.readsOwn {
		return nil
	}
	lines := []byte{}
	for line := range strings.Lines(string(quoted)) {
		if name, value, _ := strings.Cut(strings.TrimSuffix(line, "\"\n"), `="`); !strings.ContainsAny(value, " \t\\'#;&|<>()~") {
			line = name + "=" + value + "\n"
		}
		lines = append(lines, line...)
	}
	return lines
}

// overriding are the settings by which etcd ignores a list of members, with their harmless values.
var overriding = map[string]string{
	"config-file": "", "discovery": "", "discovery-srv": "", "discovery-token": "", "discovery-endpoints": "",
	"force-new-cluster": "false", "proxy": "off",
}

// compare records how one start of etcd differs from a decision.
func (c Config) compare(s launch.Start, d joiner.EtcdConfig, found *obstacles) {
	found.doubt = cmp.Or(found.doubt, s.Doubt)
	got := c.settingsOf(s)
	for _, want := range d.Settings() {
		v, variable := got[want.Flag], unitfile.Variable(want.Flag)
		_, twice := s.Env[variable]
		isDir := want.Flag == "data-dir" || want.Flag == "wal-dir"
		switch kept := slices.Contains(identity, want.Flag); {
		case v.From == Flag && twice && !kept: // etcd ends on that
			c.remove(s, v, want.Flag, found)
		case kept && !launch.Known(v.Text):
			found.doubt = cmp.Or(found.doubt, fmt.Sprintf("%s sets %s to a value that only a run would show", v.Place, want.Flag))
		case isDir && s.Container != nil:
			c.compareMounted(s, v.Text, want, found)
		case isDir && c.sameDir(s, v.Text, want.Value), !isDir && sameList(v.Text, want.Value):
		case v.From == Flag, v.From == Variable && s.Container == nil:
			c.remove(s, v, want.Flag, found)
		default:
			found.lacks(s, variable)
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(overriding)) {
		if v := got[flag]; v.Text != "" && v.Text != overriding[flag] {
			c.remove(s, v, flag, found)
		}
	}
}

// compareMounted records if a directory of a container is not the one that was looked at. Without a
// setting the image chooses it, and without a mount it is empty at each start.
func (c Config) compareMounted(s launch.Start, dir string, want joiner.Setting, found *obstacles) {
	onHost, visible := s.Container.HostPath(filepath.Join(s.Dir, dir))
	if filepath.IsAbs(dir) {
		onHost, visible = s.Container.HostPath(dir)
	}
	ours := "ELASTIC_" + unitfile.Variable(want.Flag)
	switch {
	case dir == "" || !visible || c.sameDir(s, dir, want.Value):
	case launch.Known(onHost):
		found.add(fmt.Sprintf("set %s=%s, where the container has its %s, instead of %s", ours, onHost, want.Flag, want.Value), "")
	case want.Value == c.Path(want.Flag):
		found.add(fmt.Sprintf("set %s to the directory of the host that the container has as %s (%s volume inspect shows it)", ours, dir, s.Container.Engine), "")
	}
}

func (c Config) sameDir(s launch.Start, dir, want string) bool {
	resolved := func(path string) string {
		real, _ := filepath.EvalSymlinks(path)
		return cmp.Or(real, filepath.Clean(path))
	}
	onHost, known := c.onHost(s, dir)
	if dir == want && s.Container == nil {
		return true
	}
	return dir != "" && known && resolved(onHost) == resolved(want)
}

func sameList(a, b string) bool {
	items := func(list string) []string {
		all := strings.Split(list, ",")
		for i := range all {
			all[i] = strings.TrimSpace(all[i])
		}
		return slices.Sorted(slices.Values(all))
	}
	return slices.Equal(items(a), items(b))
}

// obstacles are what keeps a decision from etcd.
type obstacles struct {
	remedies []remedy
	doubt    string
}

// remedy is a sentence, in which the words take the place of an ellipsis.
type remedy struct {
	sentence string
	words    []string
}

func (o *obstacles) add(sentence, word string) {
	i := slices.IndexFunc(o.remedies, func(r remedy) bool { return r.sentence == sentence })
	if i < 0 {
		i, o.remedies = len(o.remedies), append(o.remedies, remedy{sentence: sentence})
	}
	if r := &o.remedies[i]; !slices.Contains(r.words, word) {
		r.words = append(r.words, word)
	}
}

// remove records a flag or an assignment that beats the decision.
func (c Config) remove(s launch.Start, v Value, flag string, found *obstacles) {
	variable := unitfile.Variable(flag)
	switch {
	case v.From == Variable:
		found.add("remove … from "+s.Env[variable].At.String(), variable)
	case flag == "config-file":
		found.add("remove --config-file from "+c.placeOfFlag(s, flag)+", and write the settings of that file as variables, such as ETCD_NAME=n1", "")
	default:
		found.add("remove … from "+c.placeOfFlag(s, flag), "--"+flag)
		_, unwanted := overriding[flag]
		containerLacksIt := s.Container != nil && s.Barrier == nil && !s.Env[variable].Inherited
		if containerLacksIt && !unwanted {
			found.lacks(s, variable)
		}
	}
}

func (c Config) placeOfFlag(s launch.Start, flag string) string {
	if slices.Contains(c.forwarded(), flag) {
		return "ExecStart="
	}
	return s.At.String()
}

// lacks records a variable that does not get through. If the way is in doubt, it may after all.
func (o *obstacles) lacks(s launch.Start, variable string) {
	switch c := s.Container; {
	case s.Doubt != "":
	case s.Barrier != nil && (s.Barrier.Only == "" || s.Barrier.Only == variable):
		o.add(fmt.Sprintf("%s in %s drops variables: %s", s.Barrier.What, s.Barrier.At, s.Barrier.Mend), "")
	case c == nil:
		o.add("export … before "+s.At.String(), variable)
	case c.Engine == "podman" && c.At.File == "" && !isOption(s.Env[variable], c):
		o.add("add --env=ETCD_* after podman "+c.Verb+" in ExecStart=, or PodmanArgs=--env=ETCD_* to a quadlet", "")
	case isOption(s.Env[variable], c):
		o.add(fmt.Sprintf("remove the value after … in %s", c.At), variable)
	default:
		o.add(fmt.Sprintf("add … after %s %s in %s", c.Engine, c.Verb, c.At), "-e "+variable)
	}
}

// isOption reports whether the command of a container gives the variable a value of its own.
func isOption(v launch.Value, c *launch.Container) bool {
	return v.Text != "" && !v.Inherited && v.At == c.At
}

// explain returns the error for the obstacles. If there are none, it returns the doubt.
func (c Config) explain(found obstacles) (doubt string, err error) {
	var steps []string
	for _, r := range found.remedies {
		steps = append(steps, strings.Replace(r.sentence, "…", strings.Join(r.words, " "), 1))
	}
	if len(steps) > 0 {
		return "", fmt.Errorf("the etcd of %s would not get the settings that say how it joins: %s", c.unit.Name, strings.Join(steps, "; "))
	}
	return found.doubt, nil
}
