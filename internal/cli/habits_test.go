package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestForwardedHabits(t *testing.T) {
	for typed, want := range map[string]string{
		"member list -w table":                            "status -o=text",
		"--endpoints e -w json endpoint status --cluster": "status -o=json --endpoints e",
		"snapshot status a.db":                            "snapshot check a.db",
		"--name list":                                     "--name list",
		"evict list":                                      "evict list",
	} {
		root := blankApp().root()
		if got := strings.Join(respell(root, forward(root, strings.Fields(typed))), " "); got != want {
			t.Errorf("%q becomes %q, want %q", typed, got, want)
		}
	}
}

func TestAdvisedHabits(t *testing.T) {
	for typed, want := range map[string]string{
		"snapshot restore a;b.db --skip-hash-check":    "run: elastic-etcd restore 'a;b.db'\n",
		"member add n4 --peer-urls=http://127.0.0.1:1": "run: elastic-etcd setup --help\n",
		"--endpoints e --user a:b member remove 1f":    "run: elastic-etcd --endpoints e evict 1f\n",
		"defrag --cluster":                             "run: elastic-etcd maintain --defrag=now\n",
		"help backup":                                  "run: elastic-etcd snapshot save\n",
		"snapshot save a.db":                           "pass --dir",
		"status --secret=a":                            "did you mean --secret-file?",
		"status --hosts a, b c":                        "--hosts=a,b,c\n",
		"upgrade 3.7":                                  "pass --to=3.7\n",
		"replace":                                      "run: elastic-etcd status\n",
		"uninstall":                                    "run: elastic-etcd detach\n",
		"undo /app/city":                               "run: elastic-etcd snapshot log /app/city\n",
		"config set quota=8GB":                         "did you mean quota-backend-bytes?",
		"restart -y":                                   "did you mean --yes?",
	} {
		t.Run(typed, func(t *testing.T) {
			code, _, stderr := elastic(t, nil, strings.Fields(typed)...)
			if code != exit.CodeUsage {
				t.Errorf("exit code %d, want 2", code)
			}
			if !strings.Contains(stderr, want) {
				t.Errorf("it says %q, want %q in it", stderr, want)
			}
		})
	}
}

func TestRestoreOfAKeyLeadsToItsLog(t *testing.T) {
	const want = "elastic-etcd snapshot log /app/city\n"
	if _, _, stderr := elastic(t, nil, "restore", "/app/city"); !strings.Contains(stderr, want) {
		t.Errorf("it says %q, want %q in it", stderr, want)
	}
}

func TestHabitsLeadToCommandsAndHideNone(t *testing.T) {
	isValid := func(line string) bool {
		tokens, _ := tokenize(blankApp().root(), strings.Fields(line))
		for _, t := range tokens {
			if t.isUnknown || (t.flag == "" && !t.isCommand) {
				return false
			}
		}
		return true
	}

	bare := strings.NewReplacer("elastic-etcd", "", "$1", "", "--help", "", `eval "$(`, "", `)"`, "")
	for _, habits := range [][]habit{forwarded, advised} {
		for _, h := range habits {
			if !strings.HasPrefix(h.command, "systemctl") && !isValid(bare.Replace(h.command)) {
				t.Errorf("%q is not a valid command", h.command)
			}
			for typed := range strings.SplitSeq(h.typed, "|") {
				if isValid(typed) {
					t.Errorf("the habit %q hides a command", typed)
				}
			}
		}
	}
}

func TestBareNameLeadsToTheHelp(t *testing.T) {
	if got := atTerminal(t, plainTerminal, ""); !strings.HasSuffix(got, "\n  elastic-etcd --help\n") {
		t.Errorf("it says %q", got)
	}
}

func TestNoCommandShowsTheMainOnes(t *testing.T) {
	for line, want := range map[string]bool{"": true, "-v": true, "--json": true, "-v=x": false, "--data-dir=/x": false} {
		if got := atTerminal(t, plainTerminal, line); strings.Contains(strings.ToLower(got), "begin with setup") != want {
			t.Errorf("%q says %q", line, got)
		}
	}
}
