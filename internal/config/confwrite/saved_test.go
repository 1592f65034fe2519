package confwrite

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

// TestSavedByAnEditor: after an editor has saved the file, it is still valid and still recognized as written by setup.
// Repeating the same command leaves it unchanged.
func TestSavedByAnEditor(t *testing.T) {
	const sign = "ELASTIC_ETCD_SECRET_FILE=/etc/secret"
	f := File{By: "setup", Variables: []Variable{{"ELASTIC_ETCD_HOSTS", "a,b,c"}, {"ELASTIC_ETCD_SECRET_FILE", "/etc/secret"}}}
	text, err := f.Text()
	if err != nil {
		t.Fatal(err)
	}

	bare := strings.TrimPrefix(text, Header("setup"))
	for name, saved := range map[string]string{
		"CRLF":             strings.ReplaceAll(text, "\n", "\r\n"),
		"BOM":              "\ufeff" + text,
		"trailing blanks":  strings.ReplaceAll(text, "\n", " \t\n"),
		"no final newline": strings.TrimSuffix(text, "\n"),
		"reflowed":         strings.Replace(text, " setup of", "\n#   setup of", 1),
		"comment above":    "\n# ticket 7\n" + text,
		"no comment":       bare,
	} {
		if !WrittenBy("setup", saved, sign) || WrittenBy("adopt", saved, "ELASTIC_ETCD_ENDPOINTS=") {
			t.Errorf("%s: the author is not recognised", name)
		}
		if conf, err := generator.DraftConfigBelow(t.TempDir(), Path, saved); err != nil || len(conf.Slips) > 0 || conf.Vars["ELASTIC_ETCD_HOSTS"] != "a,b,c" {
			t.Errorf("%s: read as %+v, %v", name, conf, err)
		}
		again := f
		again.Earlier = saved
		if got, _ := again.Text(); got != saved {
			t.Errorf("%s: rewritten as %q", name, got)
		}
		again.Variables = []Variable{{"ELASTIC_ETCD_HOSTS", "d"}}
		if got, _ := again.Text(); !strings.Contains(got, "ELASTIC_ETCD_HOSTS=d\n") || strings.Contains(got, "a,b,c") || strings.Contains(got, "\r") {
			t.Errorf("%s: changed to %q", name, got)
		}
	}

	for _, foreign := range []string{"", "ELASTIC_ETCD_HOSTS=a\n", "# Ansible managed\n" + bare, Header("adopt") + bare} {
		if WrittenBy("setup", foreign, sign) {
			t.Errorf("%q is taken to be written by setup", foreign)
		}
	}
}
