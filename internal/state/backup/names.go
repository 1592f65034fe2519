package backup

import (
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// DirectoryOf returns the path of the store that a snapshot's file is in.
func DirectoryOf(file string) string {
	dir := filepath.Dir(file)
	absolute, _ := filepath.Abs(dir) // without a working directory, the file cannot be read either
	if timelineOfSlot(filepath.Base(file)) != "" && filepath.Base(absolute) == ringDir {
		return filepath.Join(dir, "..")
	}
	return dir
}

// NameInStore returns the name by which a Store knows a snapshot, or "" if the text is a path or no snapshot's name.
func NameInStore(text string) string {
	if timelineOfSlot(text) != "" {
		return filepath.Join(ringDir, filepath.Base(text))
	}
	if _, isSnapshot := snapfile.ParseName(text); isSnapshot && !strings.Contains(text, "/") {
		return text
	}
	return ""
}
