package generator

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// FuzzCmdline: every flag from the kernel command line is one word for elastic-etcd,
// and survives a second parse. Errors are short and contain no secrets.
func FuzzCmdline(f *testing.F) {
	for _, text := range []string{
		"BOOT_IMAGE=/vmlinuz root=/dev/sda1 ro quiet\n", "elastic_etcd=no", "elastic_etcd=1 elastic-etcd=off", "elastic_etcd.name=n1 elastic-etcd.join-strategy=prune elastic_etcd.dead_after=1m",
		"elastic_etcd.user=root:hidden", "elastic_etcd.User=root:hidden", "elastic_etcd.-user=root:hidden", "elastic_etcd.PASSWORD=hidden", "elastic_etcd.discovery-password=hidden", "elastic_etcd.x", "elastic_etcd.x=", "elastic_etcd.=x",
		"elastic_etcd.a=b=c", "elastic_etcd.a=--b", "elastic_etcd.a=\x1b[2J", "elastic_etcd.a=\"b c\"", "elastic_etcd.a=\xff", "elastic_etcd..a=b", "elastic_etcd.\u00e4=b", "elastic_etcd." + strings.Repeat("x", 5000) + "=", "\x00",
	} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCmdline(text)
		if err != nil && (len(err.Error()) > 1000 || strings.ContainsFunc(err.Error(), unicode.IsControl)) {
			t.Errorf("%q: %v", text, err)
		}

		for _, hidden := range secrets(text) {
			if err != nil && strings.Contains(err.Error(), hidden) {
				t.Errorf("%q: %v", text, err)
			}
		}

		var words []string
		for _, flag := range c.Flags {
			name, value, found := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
			if !found || !flagName().MatchString(name) || value == "" || len(strings.Fields(flag)) != 1 || !strings.Contains(text, value) {
				t.Errorf("%q has the flag %q", text, flag)
			}
			words = append(words, "elastic_etcd."+name+"="+value)
		}

		if c.Off {
			words = append(words, "elastic_etcd=no")
		}

		if again, err := ParseCmdline(strings.Join(words, " ")); err != nil || again.Off != c.Off || !slices.Equal(again.Flags, c.Flags) {
			t.Errorf("%q: %+v, written and read again %+v, %v", text, c, again, err)
		}
	})
}

// secrets returns the text after words that may introduce a secret.
func secrets(text string) (all []string) {
	for word := range strings.FieldsSeq(text) {
		for _, name := range []string{"user", "password", "secret"} {
			if i := strings.Index(strings.ToLower(word), name); i >= 0 && len(word) >= i+len(name)+8 && len(strings.ToLower(word)) == len(word) {
				all = append(all, word[i+len(name):])
			}
		}
	}
	return all
}

// FuzzEnvFile: an EnvironmentFile= yields variables with valid names and UTF-8 values. If they are written
// back, every version of systemd reads the same values.
func FuzzEnvFile(f *testing.F) {
	for _, text := range []string{
		"A=b\n", "# c\\\nA=b\n", "A='b\nc'\nD=\"e\\\nf\\\"\\$\\`\\x\"\n", "A=b\\\nc\n", " A = b \r\nB=\r", "export A=b\nA B=c\n1=2\n=x\n", "A=\xff", "A=\ufffe", "A=b\x00", "A=\"", "A='", "A=\\", "A", ";", strings.Repeat("A=b\n", 1000),
	} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		for _, joined := range []bool{false, true} {
			vars := parseEnvFile(text, joined)
			var b strings.Builder
			for name, value := range vars {
				if !isEnvName(name) || !isText(value) || strings.Contains(value, "\x00") || len(value) > len(text) {
					t.Errorf("%q: %q = %q", text, name, value)
				}
				fmt.Fprintf(&b, "%s=\"%s\"\n", name, strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`").Replace(value))
			}
			if again := parseEnvFile(b.String(), !joined); !maps.Equal(again, vars) {
				t.Errorf("%q: %q, written and read again %q", text, vars, again)
			}
		}
	})
}

// FuzzConfigFile: elastic-etcd and every version of systemd read an accepted
// configuration in the same way. It sets only variables of elastic-etcd and etcd.
func FuzzConfigFile(f *testing.F) {
	for _, text := range []string{
		"ELASTIC_ETCD_NAME=n1\nETCD_DATA_DIR=\"/var/lib/etcd\"\n", "# a\n\n ; b\nETCD_X='y z'", "ETCD_X=a\\\nETCD_Y=b\n", "ETCD_X=a\rETCD_Y=b\n", "PATH=/x\n", "ETCD_X=\"a\nb\"\n", "ETCD_X=1\nETCD_X=2\r\n", "ETCD_X=\xff\n", "# \\\nETCD_X=1\n",
		"ETCD_X=" + strings.Repeat("x", maxLine) + "\n", "\x00\n", "ETCD_X", "ELASTIC_ETCD_=1\n",
	} {
		f.Add(text)
	}

	path := filepath.Join(f.TempDir(), ConfigName)
	f.Fuzz(func(t *testing.T, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		var config Config
		err := config.read(path)
		vars := map[string]string{}
		for _, l := range config.Lines {
			vars[l.Name] = l.Value
		}

		for name := range vars {
			if !strings.HasPrefix(name, "ELASTIC_ETCD_") && !strings.HasPrefix(name, "ETCD_") && !environ.IsConnectionSetting(name) {
				t.Errorf("%q sets %q", text, name)
			}
		}

		if err != nil {
			return
		}

		for _, joined := range []bool{false, true} {
			if got := parseEnvFile(text, joined); len(got)+len(vars) > 0 && !maps.Equal(got, vars) {
				t.Errorf("%q is accepted as %q, systemd reads %q", text, vars, got)
			}
		}
	})
}

// FuzzWiring: whatever the names and flags are, the drop-in has the expected lines, and
// its commands have the given words. If a value cannot be written to a unit file, the
// drop-in keeps etcd down.
func FuzzWiring(f *testing.F) {
	for _, s := range []string{"n1", "a b", `a"b`, `a\`, "50%", "$HOME", "${X}", "a\nExecStartPre=/bin/evil", "a\r", "\x1b[2J", "\xff", "[Service]", "#", ";", "*", "a?b[c]", "\u2028", "", " ", "'", "`reboot`", "a\\\nb"} {
		f.Add("etcd.service", s, "--name=n1", "")
		f.Add("etcd.service", "n1", "--name="+s, "")
		f.Add("etcd@a.service", "n1", "--name=n1", s)
	}

	f.Fuzz(func(t *testing.T, name, file, flag, source string) {
		if CheckUnit(name) != nil || len(name)+2*len(file)+4*len(flag)+len(source) > 500 {
			return // rejected earlier, or too long for the parser below, which accepts lines of 2 kB
		}

		file = "/etc/elastic-etcd/" + ConfigName + ".d/" + file + ".conf"
		w := Wiring{Binary: "/usr/bin/elastic-etcd", Unit: name, Files: []string{file}, Flags: []string{flag}, Source: source}
		content, err := w.render()
		if err != nil {
			t.Fatalf("nothing is wired: %v", err)
		}

		comment, _, _ := strings.Cut(string(content), "\n")
		if strings.ContainsFunc(comment, unicode.IsControl) {
			t.Errorf("comment %q", comment)
		}

		options, err := unit.DeserializeOptions(strings.NewReader(string(content)))
		if err != nil {
			t.Fatalf("%s: %v", content, err)
		}

		var lines []string
		values := map[string]string{}
		for _, o := range options {
			lines = append(lines, o.Section+" "+o.Name)
			values[o.Name] = o.Value
		}

		if why := words(t, values["ExecCondition"]); len(why) == 3 && why[1] == "refuse" {
			if want := []string{"Service NotifyAccess", "Service ExecCondition"}; !slices.Equal(lines, want) {
				t.Errorf("a refusal of %q", lines)
			}
			return
		}

		want := []string{"Unit Wants", "Unit After", "Unit Before", "Unit StartLimitIntervalSec", "Unit OnFailure", "Service NotifyAccess", "Service Restart", "Service RestartSec", "Service EnvironmentFile", "Service ExecCondition", "Service ExecStartPost"}
		if !slices.Equal(lines, want) || strings.Count(string(content), "\n") != len(want)+4 {
			t.Errorf("%s", content)
		}

		if got := values["EnvironmentFile"]; got != "-"+strings.ReplaceAll(file, "%", "%%") || strings.ContainsAny(got, "*?[\\") {
			t.Errorf("environment file %q, want %q", got, file)
		}

		if got := words(t, values["ExecCondition"]); !reflect.DeepEqual(got, []string{"+/usr/bin/elastic-etcd", "apply", "--gate", "--promotes", "--unit=" + name, flag}) {
			t.Errorf("decides by %q", got)
		}

		if got := words(t, values["ExecStartPost"]); !reflect.DeepEqual(got, []string{"-+/usr/bin/elastic-etcd", "promote", "--no-block", "--unit=" + name, flag}) {
			t.Errorf("promotes by %q", got)
		}
	})
}

// words splits an Exec line as systemd does: the first word has no quotes, the others
// have double quotes.
func words(t *testing.T, line string) []string {
	t.Helper()
	first, rest, _ := strings.Cut(line, " ")
	all := []string{first}
	for rest != "" {
		var word strings.Builder
		rest = strings.TrimPrefix(rest, " ")
		if !strings.HasPrefix(rest, `"`) {
			t.Fatalf("%q is not quoted at %q", line, rest)
		}
		rest = rest[1:]
		for rest != "" && rest[0] != '"' {
			n := 1
			switch {
			case rest[0] == '\\' && len(rest) > 1 && (rest[1] == '\\' || rest[1] == '"'), strings.HasPrefix(rest, "%%"), strings.HasPrefix(rest, "$$"):
				n = 2
			case strings.ContainsRune(`\%$`, rune(rest[0])):
				t.Fatalf("%q is expanded at %q", line, rest)
			}
			word.WriteByte(rest[n-1])
			rest = rest[n:]
		}
		if rest == "" {
			t.Fatalf("%q is not closed", line)
		}
		all, rest = append(all, word.String()), rest[1:]
	}

	return all
}
