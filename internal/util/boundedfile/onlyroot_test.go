package boundedfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// stage creates a temporary directory with the given files, directories ("dir/") and symlinks ("a -> b"), and then
// sets their modes.
func stage(t *testing.T, names []string, modes map[string]os.FileMode) string {
	t.Helper()
	root := t.TempDir()
	for _, name := range names {
		name, target, link := strings.Cut(name, " -> ")
		path := filepath.Join(root, name)
		var err error
		switch {
		case link:
			err = os.Symlink(strings.ReplaceAll(target, "ROOT", root), path)
		case strings.HasSuffix(name, "/"):
			err = os.Mkdir(path, 0o755)
		default:
			err = os.WriteFile(path, nil, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for name, mode := range modes {
		if err := os.Chmod(filepath.Join(root, name), mode); err != nil {
			t.Fatal(err)
		}
	}

	return root
}

func TestOnlyRoot(t *testing.T) {
	const sticky = os.ModeSticky | 0o777
	for _, c := range []struct {
		name  string
		files []string
		modes map[string]os.FileMode
		by    string // the path that other users can change, "" for none
	}{
		{"a file", []string{"d/", "d/file"}, nil, ""},
		{"no file", []string{"d/"}, nil, ""},
		{"no directory", nil, nil, ""},
		{"a file of a group", []string{"d/", "d/file"}, map[string]os.FileMode{"d/file": 0o664}, "d/file"},
		{"a world-writable file", []string{"d/", "d/file"}, map[string]os.FileMode{"d/file": 0o602}, "d/file"},
		{"a directory of a group", []string{"d/", "d/file"}, map[string]os.FileMode{"d": 0o775}, "d"},
		{"no file in a directory of a group", []string{"d/"}, map[string]os.FileMode{"d": 0o775}, "d"},
		{"like /tmp", []string{"d/", "d/file"}, map[string]os.FileMode{"d": sticky}, ""},
		{"like /tmp, no file", []string{"d/"}, map[string]os.FileMode{"d": sticky}, "d/file"},
		{"a link", []string{"d/", "e/", "e/file", "d/file -> ../e/file"}, nil, ""},
		{"a link to a file of a group", []string{"d/", "e/", "e/x", "d/file -> ../e/x"}, map[string]os.FileMode{"e/x": 0o664}, "e/x"},
		{"a link into a directory of a group", []string{"d/", "e/", "d/file -> ROOT/e/x"}, map[string]os.FileMode{"e": 0o775}, "e"},
		{"a linked directory of a group", []string{"e/", "d -> e", "e/file"}, map[string]os.FileMode{"e": 0o775}, "e"},
		{"a way over a directory of a group", []string{"d/", "e/", "d/file -> ../e/../d/x", "d/x"}, map[string]os.FileMode{"e": 0o775}, "e"},
	} {
		root := stage(t, c.files, c.modes)
		err := OnlyRoot(root, "d/file")
		var found *Changeable
		switch {
		case c.by == "" && err != nil:
			t.Errorf("%s: %v", c.name, err)
		case c.by != "" && (!errors.As(err, &found) || found.Path != filepath.Join(root, c.by) || found.Mend == ""):
			t.Errorf("%s: %v, want %s", c.name, err, c.by)
		}
	}
}

func TestOnlyRootLoop(t *testing.T) {
	root := stage(t, []string{"d -> d"}, nil)
	if err := OnlyRoot(root, "d/file"); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("a link to itself: %v", err)
	}
	if err := OnlyRoot(root, "../x"); err != nil {
		t.Errorf("a way up: %v", err)
	}
}

// The owner of a file can always change it, whatever its mode.
func TestOnlyRootOwner(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: files of other users need root")
	}

	for _, theirs := range []string{"d", "d/file", "d/link"} {
		root := stage(t, []string{"d/", "d/file", "d/link -> file"}, nil)
		if err := os.Lchown(filepath.Join(root, theirs), 12345, 0); err != nil {
			t.Fatal(err)
		}
		var found *Changeable
		if err := OnlyRoot(root, "d/link"); !errors.As(err, &found) || found.Path != filepath.Join(root, theirs) || !strings.Contains(err.Error(), "12345") {
			t.Errorf("%s: %v", theirs, err)
		}
	}
}
