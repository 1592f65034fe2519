package fspath

import (
	"errors"
	"os"
	"testing"
)

func TestQuestionsAboutFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.WriteFile("file", nil, 0o600), os.Symlink("file", "link"), os.Symlink("absent", "dangling"))
	if err != nil {
		t.Fatal(err)
	}

	type answers struct{ exists, isMissing, isFile, isItself bool }
	for path, want := range map[string]answers{
		"file":       {exists: true, isFile: true, isItself: true},
		"link":       {exists: true, isFile: true, isItself: true},
		".":          {exists: true, isItself: true},
		"dangling":   {exists: true},
		"absent":     {isMissing: true},
		"file/below": {}, // ENOTDIR
	} {
		got := answers{Exists(path), IsMissing(path), IsSameFile(path, "file"), IsSameFile(path, path)}
		if got != want {
			t.Errorf("answers for %q = %+v, want %+v", path, got, want)
		}
	}
}

func TestIsBelow(t *testing.T) {
	for path, want := range map[string]bool{
		"/tmp": true, "/tmp/a": true, "/var//tmp/": true, "/tmp/..a": true,
		"/tmpfs": false, "/tmp/../etc": false, "/var": false, "tmp": false, "": false,
	} {
		if got := IsBelow(path, "/tmp", "/var/tmp/"); got != want {
			t.Errorf("IsBelow(%q) = %t, want %t", path, got, want)
		}
	}
}
