package proc

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

func TestListeners(t *testing.T) {
	for _, address := range []string{"127.0.0.2:0", "[::1]:0"} {
		t.Run(address, func(t *testing.T) {
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Skipf("SKIPPED: needs the loopback address of %s: %v", address, err)
			}
			defer l.Close()

			all := Listeners()
			i := slices.IndexFunc(all, func(s Socket) bool { return s.Local.String() == l.Addr().String() })
			if i < 0 {
				t.Fatalf("%s is not among %v", l.Addr(), all)
			}
			if all[i].UID != uint64(os.Geteuid()) || !slices.Contains(Of("", os.Getpid()).OpenFiles(), all[i].File) {
				t.Errorf("%+v does not belong to this process", all[i])
			}
		})
	}
}

func TestArgsAreCompleteOrAnError(t *testing.T) {
	root := t.TempDir()
	args := func(text string) ([]string, error) {
		p := Of(root, 7)
		err := errors.Join(os.MkdirAll(p.Path(""), 0o700), os.WriteFile(p.Path("cmdline"), []byte(text), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		return p.Args()
	}

	if got, err := args("etcd\x00--name\x00\x00"); err != nil || !slices.Equal(got, []string{"etcd", "--name", ""}) {
		t.Errorf("with an empty last argument: %q, %v", got, err)
	}
	if got, err := args(strings.Repeat("a\x00", boundedfile.Limit)); err == nil || got != nil {
		t.Errorf("beyond the limit: %d arguments, %v", len(got), err)
	}
}

func TestMissingProcessIsEmpty(t *testing.T) {
	for _, root := range []string{"", t.TempDir()} {
		if p := Of(root, 0); p.Name() != "" || p.Stat().State != "" || p.Cgroups() != nil || p.OpenFiles() != nil {
			t.Errorf("process 0 exists below %q", root)
		}
	}
}
