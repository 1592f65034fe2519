package conffile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// startWithSecret does what a hook in a script does with its secret.
func startWithSecret(t *testing.T, file string) (root string, later HookFlags) {
	root = t.TempDir()
	u := generator.Unit{Name: generator.DefaultUnit, OtherCommands: true}
	flags := HookFlags{{Name: "secret-file", Value: file}}

	later, err := HookCopies{Root: root, Unit: u.Name}.Save(u, flags, nil)
	if err == nil {
		err = HookStart{Unit: u.Name, Runner: u, Flags: flags}.Save(root)
	}
	if err != nil {
		t.Fatal(err)
	}
	return root, later
}

func secretFileOf(root string) string {
	return ReadHost(root).For("").Variables().Get(environ.OfFlag("secret-file"))
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := boundedfile.Read(path); string(got) != want {
		t.Errorf("%s has %q (error: %v), want %q", path, got, err, want)
	}
}

func TestCommandsFindASecretThatAScriptHasDeleted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "temporary")
	if err := os.WriteFile(file, []byte("words"), 0o644); err != nil {
		t.Fatal(err)
	}

	root, later := startWithSecret(t, file)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}

	wantContent(t, later.Get("secret-file"), "words")
	wantContent(t, secretFileOf(root), "words")
	if info, err := os.Stat(secretFileOf(root)); err == nil && info.Mode() != 0o600 {
		t.Errorf("the copy has the mode %s, want 0600", info.Mode())
	}
}

func TestCommandsPreferASecretThatLasts(t *testing.T) {
	t.Chdir("/proc")
	root, _ := startWithSecret(t, "version") // any file of root will do
	if got := secretFileOf(root); got != "/proc/version" {
		t.Errorf("commands read %s, want the original, which a rotation changes", got)
	}
}

func TestTheStartStillReadsASecretFromAPipe(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	fmt.Fprint(writer, "words")
	writer.Close()

	pipe := fmt.Sprint("/dev/fd/", reader.Fd())
	root, _ := startWithSecret(t, pipe)

	wantContent(t, pipe, "words")
	if got := secretFileOf(root); got == pipe {
		t.Errorf("commands read %s, want the copy", got)
	}
}

func TestACopyHidesNoTypo(t *testing.T) {
	root, _ := startWithSecret(t, "/proc/version")
	name := environ.OfFlag("secret-file")

	copies := HookCopies{Root: root, Unit: generator.DefaultUnit}
	got := copies.replace(environ.Vars{name + "=/etc/typo"}, environ.Vars{name + "=/proc/version"}).Get(name)
	if got != "/etc/typo" {
		t.Errorf("after an edit, commands read %s, want /etc/typo", got)
	}
}
