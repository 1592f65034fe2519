package generator

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestConfigLines: a line has the same meaning here as in systemd, or is refused.
func TestConfigLines(t *testing.T) {
	const next = "\nETCD_NEXT=1\n"
	for _, c := range []struct{ line, value, err string }{
		{"ETCD_X=a b # c", "a b # c", ""},
		{" \tETCD_X=a \t\r", "a", ""},
		{`ETCD_X="a"b"`, `ab"`, ""},
		{`ETCD_X=a"b`, `a"b`, ""},
		{`ETCD_X="a" 'b'`, "ab", ""},
		{`ETCD_X="\$a\\b\n"`, `$a\b\n`, ""},
		{`ETCD_X=\\`, `\`, ""},
		{`ETCD_X=a\ `, "a ", ""},
		{"ETCD_X=\u00a0", "\u00a0", ""},
		{"ETCD_X=a\r# b", "a", ""},
		{"ETCD_X=", "", ""},
		{`ETCD_X="a`, "", "on one line"},
		{`ETCD_X="a""`, "", "on one line"},
		{`ETCD_X="a" 'b"`, "", "on one line"},
		{`ETCD_X="a\`, "", "on one line"},
		{`ETCD_X="a\"`, "", "on one line"},
		{`ETCD_X=a\`, "", "on one line"},
		{"ETCD_X=a\\\r", "", "on one line"},
		{"ETCD_X=a\rETCD_Y=b", "", "on one line"},
		{"ETCD_X=a\rb", "", "carriage return"},
		{"# a\rETCD_X=b", "", "on one line"},
		{"ETCD_X =a", "", "on one line"},
		{"\vETCD_X=a", "", "on one line"},
		{"\u00a0ETCD_X=a", "", "on one line"},
		{"\ufeff# a=\"b", "", "byte order mark"},
		{"\ufeffETCD_X=a", "", "byte order mark"},
		{"export ETCD_X=a", "", "remove that word"},
		{"PATH=/x", "", "on one line"},
		{"ETCD_X=a\xff", "", "not UTF-8"},
		{"ETCD_X=\ufdd0", "", "not UTF-8"},
		{"ETCD_X=a\x00", "", "NUL"},
		{"#\x00", "", "NUL"},
		{`# a\`, "", "some versions of systemd"},
		{"; a\\\r", "", "some versions of systemd"},
	} {
		root := tree(t, map[string]string{etc: c.line + next})
		want := map[string]string{"ETCD_NEXT": "1"}
		if c.err == "" {
			want["ETCD_X"] = c.value
		}
		config, err := ReadConfig(root)
		if c.err == "" && err != nil || c.err != "" && (err == nil || !strings.Contains(err.Error(), etc+":1: ") || !strings.Contains(err.Error(), c.err)) {
			t.Errorf("%q: error %v, want %q", c.line, err, c.err)
		}
		if !maps.Equal(config.Vars, want) {
			t.Errorf("%q: read %q, want %q", c.line, config.Vars, want)
		}
		if err == nil && !maps.Equal(parseEnvFile(c.line+next, true), want) {
			t.Errorf("%q: systemd reads another thing", c.line)
		}
	}
}

func TestConfigComments(t *testing.T) {
	text := "# a\\\\\n\n; b\\c\n \t#d \xff\n \r\n#\rETCD_X\n"
	_, err := ReadConfig(tree(t, map[string]string{etc: text}))
	if err == nil || !strings.Contains(err.Error(), ":6: ") || strings.Contains(err.Error(), "\n") {
		t.Errorf("want an error of line 6 alone: %v", err)
	}
}

// FuzzConfigLine: every version of systemd reads an accepted line in the same way, and
// it does not affect the next line.
func FuzzConfigLine(f *testing.F) {
	for _, seed := range []string{`ETCD_X="a"b"`, "ETCD_X='a' \\b", "# a\\", "ETCD_X=a\r# b", ""} {
		f.Add(seed)
	}

	f.Fuzz(func(t *testing.T, line string) {
		found, err := readLine(line)
		if err != nil || strings.Contains(line, "\n") {
			return
		}

		want := map[string]string{"ETCD_NEXT_LINE": "1"}
		for _, v := range found {
			want[v.name] = v.value
		}

		for _, joined := range []bool{true, false} {
			if got := parseEnvFile(line+"\nETCD_NEXT_LINE=1\n", joined); !maps.Equal(got, want) {
				t.Errorf("%q is accepted as %q, systemd reads %q", line, want, got)
			}
		}
	})
}

func TestLostSettings(t *testing.T) {
	for text, want := range map[string]bool{
		disco:                              false,
		disco + "export ETCD_NAME=n1\n":    false,
		"FTP_PROXY=http://proxy:3128\n":    false,
		"export " + disco:                  true,
		disco + "ETCD_NAME=\xff\n":         true,
		disco + "# \x00\n":                 true,
		"ETCD_NAME=\"unfinished\n" + disco: true,
	} {
		if c, _ := ReadConfig(tree(t, map[string]string{etc: text})); c.Lost != want {
			t.Errorf("%q: lost is %t, want %t", text, c.Lost, want)
		}
	}

	for _, link := range []string{etc, etc + ".d", etc + ".d/site.conf", filepath.Dir(etc)} {
		root := tree(t, nil)
		path := filepath.Join(root, link)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.Symlink(root+"/unmounted", path)); err != nil {
			t.Fatal(err)
		}
		if c, err := ReadConfig(root); !c.Lost || err == nil || !strings.Contains(err.Error(), path+" is a link to") {
			t.Errorf("a dangling link at %s: lost is %t, and the error %v", link, c.Lost, err)
		}
	}
}
