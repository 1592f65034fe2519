package cli

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
)

func TestRemoteRestoreUsage(t *testing.T) {
	host := "--name=a --initial-advertise-peer-urls=http://127.0.0.1:2 --data-dir=" + filepath.Join(t.TempDir(), "data")
	for args, says := range map[string]string{
		"--remote":                        "pass --identity=FILE",
		"--remote --identity=key a b":     "at most one name",
		"--remote --identity=key -o json": "cannot be used with --remote",
		"--withdraw":                      "needs --remote",
		"--offer --remote":                "takes neither",
		"--remote --withdraw --endpoints=http://127.0.0.1:1": "needs a token in a bucket",
		"--offer --endpoints=http://127.0.0.1:1 " + host:     "runs only in the unit",
	} {
		var out bytes.Buffer
		code := Run(t.Context(), strings.Fields("elastic-etcd restore --config=no "+args), nil, &out, &out)
		if code != 2 || !strings.Contains(out.String(), says) {
			t.Errorf("%s: exit status %d, want 2 and %q:\n%s", args, code, says, &out)
		}
	}
}

func TestPrintedRevisionCausesNoWarning(t *testing.T) {
	for _, flags := range []string{"--timeline=0123456789abcdef", "--exact --keys=/a", "--only-missing --all-keys"} {
		var out bytes.Buffer
		args := strings.Fields("elastic-etcd restore --config=no --at=1153 " + flags)
		Run(t.Context(), append(args, t.TempDir()), nil, &out, &out)
		if strings.Contains(out.String(), "means REVISION") {
			t.Errorf("%q prints %s, want no warning about the revision", args, &out)
		}
	}
}

func TestEveryCommandSaysThatANumberIsARevision(t *testing.T) {
	for _, args := range []string{"restore --config=no --at=1153", "snapshot check --at=1153", "snapshot get --at=1153 key", "snapshot log --until=1153 key"} {
		var out bytes.Buffer
		Run(t.Context(), append(strings.Fields("elastic-etcd "+args), filepath.Join(t.TempDir(), "absent.db")), nil, &out, &out)
		if strings.Count(out.String(), "means REVISION 1153") != 1 {
			t.Errorf("%s:\n%s", args, &out)
		}
	}
}
