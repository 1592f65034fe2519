package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// typedKeys are what a user types, with tabs, and what the shell makes of it.
var typedKeys = []struct{ keys, line string }{
	{"sta\t", "status"},
	{"plan -o j\t", "plan -o json"},
	{"status --can\t", "status --can-stop"},
	{"-join-strategy=pru\t", "-join-strategy=prune"},
	{"apply --learner al\t", "apply --learner always"},
	{"--cacert ca\t", "--cacert ca.pem"},
	{"--cacert=ca\t", "--cacert=ca.pem"},
	{"discovery n\t", "discovery new"},
	{"discovery show h\t", "discovery show h"},
	{"completion ba\t", "completion bash"},
	{"help pl\t", "help plan"},
}

// TestCompletion types into real shells: with the script loaded at their start, and for
// zsh also with the script where packages install it.
func TestCompletion(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: types into real shells, which start elastic-etcd for each word")
	}

	for _, shell := range []struct{ name, command, load string }{
		{"bash", "bash --norc --noprofile -i", "source <(elastic-etcd completion bash)"},
		{"fish", "fish --no-config -i", "elastic-etcd completion fish | source"},
		{"zsh", "zsh -f -i", "autoload -U compinit; compinit -u -D; source <(elastic-etcd completion zsh)"},
		{"zsh", "zsh -f -i", "elastic-etcd completion zsh >_elastic-etcd; fpath=($PWD $fpath); autoload -U compinit; compinit -u -D"},
	} {
		t.Run(shell.name, func(t *testing.T) {
			t.Parallel()
			out := typeInto(t, shell.name, shell.command, shell.load)
			for _, typed := range typedKeys {
				if !strings.Contains(out, "got elastic-etcd "+typed.line+"\r\n") {
					t.Errorf("%q does not become %q:\n%q", typed.keys, typed.line, out)
				}
			}
		})
	}
}

// typeInto runs an interactive shell on a terminal. It does not execute a completed line, but passes it to "echo got":
// Ctrl-A moves to the start of the line, and Ctrl-E to its end.
func typeInto(t *testing.T, shell, command, load string) string {
	t.Helper()
	for _, program := range []string{"script", shell} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: needs %s", program)
		}
	}

	dir, keys := homeToTypeIn(t), load+"\r"
	for _, typed := range typedKeys {
		keys += "elastic-etcd " + typed.keys + "\x01echo got \x05\r"
	}

	cmd := exec.Command("script", "-qec", command, "/dev/null")
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(keys+"exit\r")
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "TERM=xterm", "LC_ALL=C.UTF-8"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}

	return string(out)
}

// TestCompletionInPowerShell calls TabExpansion2 directly, as the Tab key does, because PowerShell's line editor needs
// a terminal that answers its queries.
func TestCompletionInPowerShell(t *testing.T) {
	if _, err := exec.LookPath("pwsh"); err != nil || testing.Short() {
		t.Skip("SKIPPED: needs pwsh, and no -short")
	}

	script, want := "elastic-etcd completion pwsh | Out-String | Invoke-Expression\n", ""
	for _, typed := range typedKeys {
		script += "$line = 'elastic-etcd " + strings.TrimSuffix(typed.keys, "\t") + "'; $c = TabExpansion2 $line $line.Length\n" +
			"$c.CompletionMatches ? $line.Substring(0, $c.ReplacementIndex) + $c.CompletionMatches[0].CompletionText : $line\n"
		want += "elastic-etcd " + strings.Replace(typed.line, "ca.pem", "./ca.pem", 1) + "\n"
	}

	script += "(TabExpansion2 'elastic-etcd completion ' 24).CompletionMatches.CompletionText -join ' '"
	want += "bash zsh fish pwsh\n"
	cmd := exec.Command("pwsh", "-NoProfile", "-NonInteractive", "-Command", script)
	cmd.Dir = homeToTypeIn(t)
	cmd.Env = append(os.Environ(), "PATH="+cmd.Dir+":"+os.Getenv("PATH"), "HOME="+cmd.Dir, "POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off")
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
		t.Errorf("%v\n%s\nwant:\n%s", err, out, want)
	}
}

// homeToTypeIn returns a directory with elastic-etcd, and a file to complete.
func homeToTypeIn(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	if err := os.Symlink(self, filepath.Join(dir, "elastic-etcd")); err != nil { // see TestMain
		t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(dir, "ca.pem"), nil, 0o644); err != nil {
		t.Fatal(err)
	}

	return dir
}
