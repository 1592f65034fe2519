package backup

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

// Hosts of older releases must be able to read what this one writes.
func TestRecordKeepsItsFormat(t *testing.T) {
	for _, file := range []string{"testdata/record-1.json", "testdata/record-secrets.json"} {
		var r Record
		sample := must(os.ReadFile(file))
		if err := json.Unmarshal(sample, &r); err != nil || !bytes.Equal(r.Value(), sample) {
			t.Errorf("%s is written as %s: %v", file, r.Value(), err)
		}
	}
}

// The sample is never rewritten: every later release must read it.
func TestRecordWithUpload(t *testing.T) {
	sample, err := os.ReadFile("testdata/record-upload.json")
	if err != nil {
		t.Fatal(err)
	}

	const cluster = 0xbed5749cfd4adebc
	var record Record
	must(0, json.Unmarshal(sample, &record))
	saved := record.Saved
	if got := LastUpload(sample, cluster, saved); got != UploadNone {
		t.Errorf("the sample reads as %q", got)
	}

	if other, old := LastUpload(sample, 0xc1, saved), LastUpload(sample, cluster, saved.AddDate(0, 0, 3)); other != "" || old != "" {
		t.Errorf("it reads as %q in another cluster, and as %q after three days", other, old)
	}
}
