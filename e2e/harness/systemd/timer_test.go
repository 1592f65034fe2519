package systemd

import (
	"os/exec"
	"strings"
	"testing"
)

func TestStopTimerAwaitsRun(t *testing.T) {
	// The service has a job for the first two queries.
	const systemctl = `systemctl() {
		echo "$*" >>calls
		if [ "$1" = show ] && [ "$(grep -c ^show calls)" -le 2 ]; then echo 17; fi
	}; `
	cmd := exec.Command("sh", "-ec", systemctl+StopTimer("a")+"; cat calls")
	cmd.Dir = t.TempDir()

	calls, err := cmd.CombinedOutput()

	if want := "stop a.timer\n" + strings.Repeat("show --value -p Job a.service\n", 3); string(calls) != want {
		t.Errorf("calls = %q (%v), want %q", calls, err, want)
	}
}
