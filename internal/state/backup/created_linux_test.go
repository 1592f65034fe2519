package backup

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestIsDataNewerThan(t *testing.T) {
	dataDir, yesterday := t.TempDir(), time.Now().Add(-24*time.Hour)
	member := filepath.Join(dataDir, "member")
	if err := os.Mkdir(member, 0o700); err != nil {
		t.Fatal(err)
	}

	born, _ := fileTimes(member)
	if got, want := IsDataNewerThan(dataDir, yesterday), !born.IsZero(); got != want {
		t.Errorf("new data: got %v, want %v", got, want)
	}
	if IsDataNewerThan(dataDir, time.Now().Add(time.Hour)) {
		t.Error("the data is newer than a later time")
	}

	if err := os.Chtimes(member, yesterday, yesterday.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if IsDataNewerThan(dataDir, yesterday) {
		t.Error("a copy of old data counts as new")
	}
}
