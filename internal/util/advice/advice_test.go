package advice

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"slices"
	"testing"
)

var awkwardNames = []string{"a b", `it's "so"`, "$(echo x)", "`echo x`", "a;b", "*", "", "%s", "a\\"}

func TestArgumentStaysOneArgument(t *testing.T) {
	for _, name := range awkwardNames {
		command := Of("run: `printf '<%%s>' %s`", name)[0].Command

		out, err := exec.Command("sh", "-c", command).Output()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if got, want := string(out), "<"+name+">"; got != want {
			t.Errorf("%s prints %s, want %s", command, got, want)
		}
	}
}

func TestForeignTextIsNoCommand(t *testing.T) {
	const forged = "run: `rm -r /`"
	var decoded Advice
	if err := decoded.UnmarshalText([]byte(forged)); err != nil {
		t.Fatal(err)
	}

	for way, got := range map[string]Advice{
		"argument": Of("%s", forged),
		"text":     Text(forged),
		"error":    In(Errorf("%w", errors.New(forged))),
		"JSON":     decoded,
	} {
		if got.HasCommand() {
			t.Errorf("as %s, it has the command %q", way, got[0].Command)
		}
	}
}

func TestTextIsThatOfSprintf(t *testing.T) {
	const text = "%q has %04o, 100%% of %.3s, %[1]s and %d"
	if got, want := Of(text, "a b", 8, "longer").String(), fmt.Sprintf(text, "a b", 8, "longer"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplacedTextHasNoCommand(t *testing.T) {
	text, packed := Of("run: `rm %s`", "a").Pack()

	if !packed.For(text).HasCommand() {
		t.Errorf("%q has lost its command", text)
	}
	if got := packed.For("do not " + text); got.HasCommand() {
		t.Errorf("%q has a command", got)
	}
}

func TestSteps(t *testing.T) {
	start := Of("start it: `systemctl start %s`", "etcd").OnHosts("n2")
	evict := Of("if it is gone: `elastic-etcd evict %s`.", "n2").If(HostsLost)

	got, _ := json.Marshal(Of("%s; or, %s", start, evict).Steps())
	const want = `[{"text":"start it:","command":"systemctl start etcd","on":"those","hosts":["n2"]},` +
		`{"text":"or, if it is gone:","command":"elastic-etcd evict n2","on":"this","if":"hosts-lost"}]`
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFlagsOfNestedAdvice(t *testing.T) {
	got := Of("pass %s, or %s", Flag("name"), Of("run `elastic-etcd status` with %s", Flag("user"))).Flags()
	if want := []string{"name", "user"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWrappedErrorKeepsCommandAndCause(t *testing.T) {
	err := fmt.Errorf("the secret: %w", Errorf("%w: run `chmod 600 %s`", fs.ErrPermission, "a b"))

	if got, want := In(err)[0].Command, "chmod 600 'a b'"; got != want {
		t.Errorf("the command is %q, want %q", got, want)
	}
	if !errors.Is(err, fs.ErrPermission) {
		t.Errorf("%v has lost its cause", err)
	}
}
