package generator

import (
	goflag "flag"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coreos/go-systemd/v22/unit"
)

var update = goflag.Bool("update", false, "rewrite the copies of the generator's output in contrib")

// The generated part of a file lies between these lines.
const (
	beginMark = "# Copied from the generator's output by: go test ./generator -run TestCopies -update\n"
	endMark   = "# End of the copy.\n"
)

const (
	groupSetting = "ELASTIC_ETCD_GROUP=true\n"
	inBucket     = "ELASTIC_ETCD_DISCOVERY=s3://backups/etcd/3-0123\n"
)

// TestCopies compares the units and drop-ins that contrib has for hosts without the generator with the generator's output.
func TestCopies(t *testing.T) {
	const (
		binary  = "/usr/bin/elastic-etcd"
		unitDir = "systemd/etc/systemd/system/"
	)
	plain, group := outputFor(t, binary, ""), outputFor(t, binary, groupSetting)
	onlyGroup := group.without(plain)
	fcos := outputFor(t, "/usr/local/bin/elastic-etcd", "ELASTIC_ETCD_SNAPSHOT_EVERY=auto\n")
	delete(fcos, "elastic-etcd-maintain.service.d") // it is needed only for a setting that is added later
	// The generator omits the priorities that this machine does not permit, so they cannot come from its output.
	fcos[DefaultUnit+".d"] = append(fcos[DefaultUnit+".d"], priorities(permissions{true, true}, nil)...)
	// The restore unit names the binary, so it belongs into fcos.bu. It runs only if group.bu pulls it in.
	restore := RestoreUnit(DefaultUnit)
	fcos[restore] = outputFor(t, "/usr/local/bin/elastic-etcd", groupSetting+inBucket)[restore]
	onlyBucketGroup := outputFor(t, binary, groupSetting+inBucket).without(plain)
	delete(onlyBucketGroup, restore)

	// A copy that a host with the generator may get has a name of its own, so that it hides none of the generator's drop-ins.
	parts := map[string]string{
		"ignition/fcos.bu":  fcos.withCommented(onlyBucketGroup).butane(t, WiringName),
		"ignition/group.bu": onlyBucketGroup.butane(t, "10-elastic-etcd-group.conf"),
	}
	forAnyUnit := strings.NewReplacer("--unit="+DefaultUnit, "--unit=%n", DiskUnit(DefaultUnit), DiskUnit("%N"))
	for name, options := range plain.withCommented(onlyGroup) {
		text := textOf(t, options)
		if strings.HasSuffix(name, ".d") {
			name, text = name+"/"+WiringName, forAnyUnit.Replace(text)
		}
		parts[unitDir+name] = text
	}

	for name, part := range parts {
		wantPart(t, filepath.Join("../contrib", name), part)
	}
}

// unitSettings has the settings of each unit file, and for each directory NAME.d the settings of all its drop-ins.
type unitSettings map[string][]*unit.UnitOption

// outputFor runs the generator on a host with these settings. As a copy cannot list the configuration files of a host,
// it has a pattern for them.
func outputFor(t *testing.T, binary, settings string) unitSettings {
	t.Helper()
	root := tree(t, map[string]string{
		etc:                 disco,
		etc + ".d/ANY.conf": "ELASTIC_ETCD_AUTO_COMPACTION=1h\n" + settings,

		"usr/lib/systemd/system/" + DefaultUnit: "[Service]\nExecStart=/usr/bin/etcd\n",
	})
	out := t.TempDir()
	if err := Generate(Host{Root: root, Binary: binary}, out); err != nil {
		t.Fatal(err)
	}

	all := unitSettings{}
	err := fs.WalkDir(os.DirFS(out), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}

		text, err := os.ReadFile(filepath.Join(out, path))
		if err != nil {
			return err
		}

		// In this configuration, only a word with a space needs its quotes.
		unquoted := regexp.MustCompile(`"([^"\s]*)"`).ReplaceAllString(string(text), "$1")
		options, err := unit.DeserializeOptions(strings.NewReader(strings.ReplaceAll(unquoted, "ANY.conf", "*.conf")))
		name, _, _ := strings.Cut(path, "/")
		all[name] = append(all[name], options...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return all
}

// without returns the settings that other lacks.
func (s unitSettings) without(other unitSettings) unitSettings {
	rest := unitSettings{}
	for name, options := range s {
		for _, option := range options {
			if !slices.ContainsFunc(other[name], option.Match) {
				rest[name] = append(rest[name], option)
			}
		}
	}
	return rest
}

// withCommented adds what other has for etcd's unit, as lines that a user can uncomment.
func (s unitSettings) withCommented(other unitSettings) unitSettings {
	const dropIns = DefaultUnit + ".d"
	all := maps.Clone(s)
	all[dropIns] = slices.Clone(s[dropIns])
	for _, option := range other[dropIns] {
		all[dropIns] = append(all[dropIns], unit.NewUnitOption(option.Section, "#"+option.Name, option.Value))
	}
	return all
}

// butane returns the entries for systemd.units of a Butane file. Each unit gets one drop-in with this name.
func (s unitSettings) butane(t *testing.T, dropIn string) string {
	t.Helper()
	var text string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		contents := "contents: |\n" + indented("  ", textOf(t, s[name]))
		if service, isDropIn := strings.CutSuffix(name, ".d"); isDropIn {
			name, contents = service, "dropins:\n  - name: "+dropIn+"\n"+indented("    ", contents)
		}
		text += "- name: " + name + "\n" + indented("  ", contents)
	}
	return text
}

func textOf(t *testing.T, options []*unit.UnitOption) string {
	t.Helper()
	text, err := io.ReadAll(unit.Serialize(options))
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\n\n", "\n")
}

func indented(indentation, text string) string {
	var all strings.Builder
	for line := range strings.Lines(text) {
		all.WriteString(indentation + line)
	}
	return all.String()
}

// wantPart checks the generated part of a file, or replaces it with -update. The part is indented like its first mark.
func wantPart(t *testing.T, path, part string) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	before, rest, _ := strings.Cut(string(got), beginMark)
	_, after, hasMarks := strings.Cut(rest, endMark)
	if !hasMarks {
		t.Fatalf("%s lacks the lines\n%s%s", path, beginMark, endMark)
	}

	indentation := before[strings.LastIndex(before, "\n")+1:]
	want := before + beginMark + indented(indentation, part+endMark) + after
	switch {
	case *update:
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(got) != want:
		t.Errorf("%s is stale: run go test ./generator -run TestCopies -update", path)
	}
}
