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

// CheckDelivery returns an error if it is known that etcd would not receive a decision, the settings that package joiner
// has chosen for its next start. The error says what to change. An etcd that has data starts regardless, so the
// check matters only for hosts that bootstrap or join.
func (c Config) CheckDelivery(d joiner.EtcdConfig) error {
	_, err := c.trace(d)
	return err
}

// CheckFirstStart is like CheckDelivery, and has the further conditions for a host without data. It must be certain
// that etcd gets the decision, because it would otherwise bootstrap a separate cluster. And etcd's data must outlast
// its container, because members that all stop at once would lose every key.
func (c Config) CheckFirstStart(d joiner.EtcdConfig) error {
	found, err := c.trace(d)
	switch {
	case err != nil:
		return err
	case found.uncertainty != "" && !c.WrapperPassesEnv:
		return fmt.Errorf("it is unknown whether the etcd of %s gets the settings that say how it joins, because %s. "+
			"Without them, it would bootstrap a separate cluster: "+
			"make sure that every start passes the unit's ETCD_ variables to etcd, and then "+
			"add --wrapper-passes-env to setup or to the hook, "+
			"or set ELASTIC_ETCD_WRAPPER_PASSES_ENV=true in /etc/elastic-etcd/elastic-etcd.conf",
			c.unit.Name, found.uncertainty)
	case found.volatile != "":
		return fmt.Errorf("the etcd of %s would lose its data whenever it stops, "+
			"because its container has no volume for it: %s", c.unit.Name, found.volatile)
	}
	return nil
}

// trace simulates the unit's command twice, for an initial member and for a joining host, and compares the
// settings that etcd would receive with the decision.
func (c Config) trace(d joiner.EtcdConfig) (found obstacles, err error) {
	switch {
	case c.Launch == NoUnit:
		return found, nil
	case c.File != "":
		return c.traceFile(d)
	case c.Launch == Direct && !c.canRewriteCommand():
		return found, c.checkCommand()
	}

	c, _ = c.withoutForwarded()
	join := d
	join.InitialClusterState = joiner.StateExisting
	join.InitialCluster = append(slices.Clone(d.InitialCluster), joiner.Peer{Name: "other", URLs: []string{"http://other.invalid:2380"}})
	for _, decision := range []joiner.EtcdConfig{d, join} {
		for _, s := range c.possibleStartsWith(c.variablesFor(decision)) {
			if c.Launch == Direct { // its command is replaced
				s.Args = nil
			}
			c.compare(s, decision, &found)
		}
	}

	return found, c.explain(found)
}

// traceFile is like trace, for an etcd with a configuration file. That etcd must receive the path of the merged
// copy.
func (c Config) traceFile(d joiner.EtcdConfig) (found obstacles, err error) {
	if err := c.checkCommand(); err != nil && !c.Launch.isIndirect() {
		return found, err
	}

	const variable = "ETCD_CONFIG_FILE"
	merged := FilesOf("", c.unit.Name).Merged
	environ := maps.Clone(c.process.Environ)
	environ[variable] = merged
	for _, s := range c.possibleStarts(environ, nil) {
		found.uncertainty = cmp.Or(found.uncertainty, s.Uncertainty)
		switch got := c.settingsOf(s)["config-file"]; {
		case got.Text == merged, got.From == Flag && !c.Launch.isIndirect():
		case got.From == Flag:
			found.add(fmt.Sprintf("remove --config-file from %s, and add %s=%s to an Environment= line of %s",
				c.placeOfFlag(s, "config-file"), variable, c.File, c.unit.Name), "")
			if s.Container != nil && !s.Env[variable].Inherited {
				found.addMissingVariable(s, variable)
			}
		case got.From == Variable:
			found.add(fmt.Sprintf("move %s from %s to an Environment= line of %s",
				variable, s.Env[variable].At, c.unit.Name), "")
			if s.Container != nil {
				found.addMissingVariable(s, variable)
			}
		default:
			found.addMissingVariable(s, variable)
		}
		if onHost, _ := s.Container.HostPath(merged); onHost != merged {
			found.add(fmt.Sprintf("add -v %s:%[1]s:ro after %s %s in %s", filepath.Dir(merged), s.Container.Engine, s.Container.Verb, s.Container.At), "")
		}
		if s.Container != nil {
			c.compareMounted(s, c.decisionForFile(d).DataDir, joiner.Setting{Flag: "data-dir", Value: d.DataDir}, &found)
		}
	}

	return found, c.explain(found)
}

// possibleStartsWith returns the ways in which etcd may be started once the drop-in sets these variables.
func (c Config) possibleStartsWith(variables joiner.EtcdConfig) []launch.Start {
	environ := maps.Clone(c.process.Environ)
	for _, flag := range bootstrapFlags {
		delete(environ, unitfile.Variable(flag))
	}
	for _, s := range variables.Settings() {
		environ[unitfile.Variable(s.Flag)] = s.Value
	}
	return c.possibleStarts(environ, c.ownFile(variables))
}

// variablesFor returns the part of a decision that the unit receives as variables if its command is not replaced.
func (c Config) variablesFor(d joiner.EtcdConfig) joiner.EtcdConfig {
	noFlagsRemain := c.Launch == Direct && c.canRewriteCommand()
	if noFlagsRemain || c.Launch == NoUnit {
		return d
	}

	// A decision contains paths on the host. If a setting already leads etcd to the same directory, it must not
	// change.
	if c.Launch.isIndirect() && d.DataDir == c.Path("data-dir") && d.DataDir != c.Get("data-dir") {
		d.DataDir = c.process.Environ["ETCD_DATA_DIR"]
	}

	if c.Launch.isIndirect() && d.WALDir == c.Path("wal-dir") && d.WALDir != c.Get("wal-dir") {
		d.WALDir = c.process.Environ["ETCD_WAL_DIR"]
	}

	var clashing []string
	for _, s := range c.possibleStartsWith(d) {
		for _, a := range parseFlags(s.Args) {
			if _, set := s.Env[unitfile.Variable(a.name)]; set {
				clashing = append(clashing, a.name)
			}
		}
	}

	return withoutFlags(d, clashing)
}

// decisionForFile returns a decision in the form in which it is written to the copy of the configuration file. A decision
// contains paths on the host, but a container must keep the paths under which it mounts those directories.
func (c Config) decisionForFile(d joiner.EtcdConfig) joiner.EtcdConfig {
	if c.Launch == Container && c.Get("data-dir") != "" {
		d.DataDir = c.Get("data-dir")
	}
	if c.Launch == Container && c.Get("wal-dir") != "" {
		d.WALDir = c.Get("wal-dir")
	}
	return d
}

// ownFile returns the content of the decision's environment file, if a script or a container reads that file.
// docker and podman treat quotes as part of the value, so a value is quoted only if that is necessary.
func (c Config) ownFile(variables joiner.EtcdConfig) []byte {
	quoted, err := unitfile.Render(unitfile.Env, variables, unitfile.Options{})
	if err != nil || c.files == nil || !c.files.readsDecisionFile {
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

// harmlessValues are the settings that make etcd ignore the list of members, each with the value that is harmless.
var harmlessValues = map[string]string{
	"config-file": "", "discovery": "", "discovery-srv": "", "discovery-token": "", "discovery-endpoints": "",
	"force-new-cluster": "false", "proxy": "off",
}

// compare records how one start of etcd differs from a decision.
func (c Config) compare(s launch.Start, d joiner.EtcdConfig, found *obstacles) {
	found.uncertainty = cmp.Or(found.uncertainty, s.Uncertainty)
	got := c.settingsOf(s)
	for _, want := range d.Settings() {
		v, variable := got[want.Flag], unitfile.Variable(want.Flag)
		_, twice := s.Env[variable]
		isDir := want.Flag == "data-dir" || want.Flag == "wal-dir"
		switch kept := slices.Contains(identityFlags, want.Flag); {
		case v.From == Flag && twice && !kept: // etcd fails to start if both are set
			c.recordOverride(s, v, want.Flag, found)
		case kept && !launch.Known(v.Text):
			found.uncertainty = cmp.Or(found.uncertainty, fmt.Sprintf("%s sets %s to a value that is known only at run time", v.Place, want.Flag))
		case isDir && s.Container != nil:
			c.compareMounted(s, v.Text, want, found)
		case isDir && c.sameDir(s, v.Text, want.Value), !isDir && sameList(v.Text, want.Value):
		case v.From == Flag, v.From == Variable && s.Container == nil:
			c.recordOverride(s, v, want.Flag, found)
		default:
			found.addMissingVariable(s, variable)
		}
	}

	for _, flag := range slices.Sorted(maps.Keys(harmlessValues)) {
		if v := got[flag]; v.Text != "" && v.Text != harmlessValues[flag] {
			c.recordOverride(s, v, flag, found)
		}
	}
}

// compareMounted records an obstacle if a directory in a container is not the host directory that elastic-etcd has
// inspected.
func (c Config) compareMounted(s launch.Start, dir string, want joiner.Setting, found *obstacles) {
	onHost, visible := s.Container.HostPath(filepath.Join(s.Dir, dir))
	if filepath.IsAbs(dir) {
		onHost, visible = s.Container.HostPath(dir)
	}
	ours := "ELASTIC_" + unitfile.Variable(want.Flag)
	switch {
	case dir == "" && want.Flag == "data-dir":
		found.addDirOfImage(s, want.Value)
	case dir == "" || c.sameDir(s, dir, want.Value):
	case !visible:
		found.addUnmounted(s, dir, want)
	case launch.Known(onHost):
		found.add(fmt.Sprintf("set %s=%s, which the container mounts as its %s, instead of %s", ours, onHost, want.Flag, want.Value), "")
	case want.Value == c.Path(want.Flag):
		found.add(fmt.Sprintf("set %s to the host directory that the container mounts as %s (%s volume inspect shows it)", ours, dir, s.Container.Engine), "")
	}
}

// addUnmounted records a directory that exists only in the container. The decision still reaches etcd, so that is
// usually left to CheckFirstStart. It is an obstacle if the member would keep its database but lose its WAL, or if the
// container has a volume for etcd at another path.
func (o *obstacles) addUnmounted(s launch.Start, dir string, want joiner.Setting) {
	if !showsAllMounts(s) || !launch.Known(dir) {
		return
	}

	remedy := mountRemedy(s.Container, want.Value+":"+filepath.Join("/", dir))
	isForData := func(m launch.Mount) bool {
		return strings.HasPrefix(m.Source, "/var/lib/etcd") || m.Target == "/var/lib/etcd"
	}
	keepsDataWithoutLog := want.Flag == "wal-dir" && o.volatile == "" // the data directory is compared first
	if keepsDataWithoutLog || slices.ContainsFunc(s.Container.Mounts, isForData) {
		o.add(fmt.Sprintf("its container does not mount the %s %s, so %s", want.Flag, dir, remedy), "")
	} else {
		o.volatile = cmp.Or(o.volatile, remedy)
	}
}

// addDirOfImage handles a container whose etcd is given no data directory, so that the image chooses it. Whichever that
// is, the data cannot reach onHost unless the container mounts it.
func (o *obstacles) addDirOfImage(s launch.Start, onHost string) {
	_, isMounted := s.Container.PathOf(onHost)
	mayBeThere := func(m launch.Mount) bool { return !launch.Known(m.Source + m.Target) }
	if isMounted || !showsAllMounts(s) || slices.ContainsFunc(s.Container.Mounts, mayBeThere) {
		return
	}

	remedy := mountRemedy(s.Container, onHost+":"+onHost) + ", and pass --data-dir=" + onHost + " to etcd"
	o.volatile = cmp.Or(o.volatile, remedy)
}

// showsAllMounts reports whether the container of a start has no mounts besides those that the analysis has found.
func showsAllMounts(s launch.Start) bool {
	return !s.Opaque && s.Uncertainty == "" && !s.Container.MayHaveOtherMounts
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

// obstacles collects what prevents a decision from reaching etcd.
type obstacles struct {
	remedies    []remedy
	uncertainty string // why the command cannot be analyzed
	volatile    string // how to mount the data directory, if the container has no volume for it
}

// remedy is an instruction for the operator. The words replace the ellipsis in the sentence.
type remedy struct {
	sentence string
	words    []string
}

func (o *obstacles) add(sentence, word string) {
	i := slices.IndexFunc(o.remedies, func(r remedy) bool { return r.sentence == sentence })
	if i < 0 {
		i = len(o.remedies)
		o.remedies = append(o.remedies, remedy{sentence: sentence})
	}
	if r := &o.remedies[i]; !slices.Contains(r.words, word) {
		r.words = append(r.words, word)
	}
}

// recordOverride records that a flag or an assignment overrides the decision, and must be removed.
func (c Config) recordOverride(s launch.Start, v Value, flag string, found *obstacles) {
	variable := unitfile.Variable(flag)
	switch {
	case v.From == Variable:
		found.add("remove … from "+s.Env[variable].At.String(), variable)
	case flag == "config-file":
		found.add("remove --config-file from "+c.placeOfFlag(s, flag)+", and write the settings of that file as variables, such as ETCD_NAME=n1", "")
	default:
		found.add("remove … from "+c.placeOfFlag(s, flag), "--"+flag)
		_, unwanted := harmlessValues[flag]
		containerLacksIt := s.Container != nil && s.Barrier == nil && !s.Env[variable].Inherited
		if containerLacksIt && !unwanted {
			found.addMissingVariable(s, variable)
		}
	}
}

func (c Config) placeOfFlag(s launch.Start, flag string) string {
	if slices.Contains(c.forwardedFlags(), flag) {
		return "ExecStart="
	}
	return s.At.String()
}

// addMissingVariable records that a variable does not reach etcd. It records nothing if the start could not be fully analyzed,
// because the variable may then reach etcd after all.
func (o *obstacles) addMissingVariable(s launch.Start, variable string) {
	c := s.Container
	switch {
	case s.Uncertainty != "":
	case dropsVariable(s.Barrier, variable):
		o.add(fmt.Sprintf("%s in %s drops variables: %s", s.Barrier.What, s.Barrier.At, s.Barrier.Fix), "")
	case c == nil:
		o.add("export … before "+s.At.String(), variable)
	case c.Engine == "podman" && c.At.File == "" && !isSetByOption(s.Env[variable], c):
		o.add("add --env=ETCD_* after podman "+c.Verb+" in ExecStart=, or PodmanArgs=--env=ETCD_* to a quadlet", "")
	case isSetByOption(s.Env[variable], c):
		o.add(fmt.Sprintf("remove the value after … in %s", c.At), variable)
	default:
		o.add(fmt.Sprintf("add … after %s %s in %s", c.Engine, c.Verb, c.At), "-e "+variable)
	}
}

// dropsVariable reports whether b is not nil, and drops this variable before etcd gets it.
func dropsVariable(b *launch.Barrier, variable string) bool {
	if b == nil {
		return false
	}
	return b.Only == "" || b.Only == variable
}

// isSetByOption reports whether an option of the container command gives the variable a value of its own.
func isSetByOption(v launch.Value, c *launch.Container) bool {
	return v.Text != "" && !v.Inherited && v.At == c.At
}

// explain returns an error that says how to remove the obstacles, if there are any.
func (c Config) explain(found obstacles) error {
	var steps []string
	for _, r := range found.remedies {
		steps = append(steps, strings.Replace(r.sentence, "…", strings.Join(r.words, " "), 1))
	}
	if len(steps) > 0 {
		return fmt.Errorf("the etcd of %s would not get the settings that say how it joins: %s", c.unit.Name, strings.Join(steps, "; "))
	}
	return nil
}
