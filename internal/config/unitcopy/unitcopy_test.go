package unitcopy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

const (
	binary  = "/opt/bin/elastic-etcd"
	service = "elastic-etcd-maintain.service"
	timer   = "elastic-etcd-maintain.timer"
	wants   = Dir + "/timers.target.wants/" + timer
)

type testHost struct {
	*testing.T
	root string
}

func newHost(t *testing.T) testHost { return testHost{t, t.TempDir()} }

func (h testHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h testHost) write(path, text string) {
	h.Helper()
	_, err := atomicfile.Write(h.root+path, []byte(text), 0o644)
	h.must(err)
}

func (h testHost) unit(name string) string {
	text, _ := os.ReadFile(filepath.Join(h.root, Dir, name))
	return string(text)
}

func (h testHost) install(binary string) Plan {
	h.Helper()
	p := Prepare(h.root, binary)
	h.must(p.Apply())
	return p
}

func (h testHost) wantIn(text, part string) {
	h.Helper()
	if !strings.Contains(text, part) {
		h.Errorf("%q is not in:\n%s", part, text)
	}
}

func TestLoneBinaryGetsTheUnitsOfAMember(t *testing.T) {
	h := newHost(t)
	h.install(binary)

	for name := range strings.FieldsSeq("maintain wake hold leave secret@ frequent snapshot metrics endpoints fleetlock") {
		h.wantIn(h.unit("elastic-etcd-"+name+".service"), binary+" ")
	}
	h.wantIn(h.unit("libpod-.scope.d/10-elastic-etcd-hold.conf"), "Before=elastic-etcd-hold.service")

	if again := Prepare(h.root, binary); !again.IsEmpty() {
		t.Errorf("a repetition plans %+v", again)
	}
}

func TestCopiesFollowTheBinary(t *testing.T) {
	h := newHost(t)
	h.install(binary)
	h.install("/opt/100% of $HOME/etcd")
	h.wantIn(h.unit(service), "\nExecStart=/opt/100%%\\x20of\\x20$HOME/etcd maintain\n")
}

func TestCopyOfAnEarlierReleaseIsUpdated(t *testing.T) {
	h := newHost(t)
	stored, err := os.ReadFile("testdata/" + timer)
	h.must(err)
	h.write(Dir+"/"+timer, string(stored))

	h.install(binary)
	h.wantIn(h.unit(timer), "Wants=elastic-etcd-wake.service")
}

func TestFilesOfOthersStay(t *testing.T) {
	const path = Dir + "/" + service
	for name, c := range map[string]struct {
		change func(testHost)
		warns  bool
	}{
		"line appended":  {func(h testHost) { h.write(path, h.unit(service)+"Nice=1\n") }, true},
		"line prepended": {func(h testHost) { h.write(path, "# mine\n"+h.unit(service)) }, true},
		"from Ignition":  {func(h testHost) { h.write(path, "[Service]\n") }, false},
		"masked":         {func(h testHost) { h.must(atomicfile.Symlink("/dev/null", h.root+path)) }, false},
		"masked in /run": {func(h testHost) {
			h.must(os.Remove(h.root + path))
			h.must(atomicfile.Symlink("/dev/null", filepath.Join(h.root, runtimeDir, service)))
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.install(binary)
			c.change(h)
			before := h.unit(service)

			p := h.install("/usr/local/bin/elastic-etcd")
			if after := h.unit(service); after != before {
				t.Errorf("the unit has become:\n%s", after)
			}
			if warns := len(p.Warnings) > 0; warns != c.warns {
				t.Errorf("the warnings are %v", p.Warnings)
			}
			if removable, _ := Installed(h.root); slices.Contains(removable, path) {
				t.Error("detach would remove the unit")
			}
		})
	}
}

// A repetition of setup and the script of the package must agree.
func TestPackageTakesOver(t *testing.T) {
	for name, takeOver := range map[string]func(testHost) string{
		"repetition":  func(h testHost) string { return fmt.Sprint(h.install(binary).Warnings) },
		"postinstall": runPostinstall,
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.install(binary)
			h.must(atomicfile.Symlink(Dir+"/"+timer, h.root+wants))
			h.write(Dir+"/"+service, h.unit(service)+"Nice=1\n")
			for _, name := range names() {
				h.write("/usr/lib/systemd/system/"+name, "packaged")
			}

			h.wantIn(takeOver(h), service+" was edited, and overrides")
			h.wantIn(h.unit(service), "Nice=1")
			if left, _ := Installed(h.root); len(left) > 0 {
				t.Errorf("%q still override the package", left)
			}
			target, _ := os.Readlink(h.root + wants)
			h.wantIn(target, "/usr/lib/systemd/system/"+timer)
		})
	}
}

// runPostinstall runs the script with all of its paths below the root, where no systemd runs.
func runPostinstall(h testHost) string {
	script, err := os.ReadFile("../../../packaging/scripts/postinstall.sh")
	h.must(err)
	h.must(atomicfile.Symlink(h.root+Dir+"/"+timer, h.root+wants))

	below := strings.NewReplacer("/etc/", h.root+"/etc/", "/usr/", h.root+"/usr/", "/run/", h.root+"/run/")
	out, err := exec.Command("sh", "-c", below.Replace(string(script))).CombinedOutput()
	h.must(err)
	return string(out)
}
