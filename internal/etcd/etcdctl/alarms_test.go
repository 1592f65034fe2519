package etcdctl

import (
	"os/exec"
	"strings"
	"testing"
)

// TestCommand checks the quoting by letting a real shell parse the command.
func TestCommand(t *testing.T) {
	a := Access{Endpoint: "https://[::1]:2379", CA: "/etc/it's $HOME/ca.pem", User: "a;b"}
	out, err := exec.Command("sh", "-c", `printf '%s|' `+a.Command("alarm disarm")).Output()
	if want := "etcdctl|--endpoints=https://[::1]:2379|--cacert=/etc/it's $HOME/ca.pem|--user=a;b|alarm|disarm|"; err != nil || string(out) != want {
		t.Errorf("got %s, %v", out, err)
	}
	if out, err := exec.Command("sh", "-c", "unset URL; echo "+Access{}.Command("defrag")).CombinedOutput(); err == nil || !strings.Contains(string(out), "set URL to") {
		t.Errorf("without an endpoint: %s, %v", out, err)
	}
	if said := a.Alarm("NOSPACE", 9); !strings.Contains(said, "compact --physical 9 && ") {
		t.Errorf("with a history: %s", said)
	}
}
