package cli

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestPasswordIsNotPrinted: neither the help page nor a plan shows a password.
func TestPasswordIsNotPrinted(t *testing.T) {
	t.Parallel()
	env := []string{"ELASTIC_ETCD_USER=root:hidden", environ.Password + "=hidden"}
	line := "-name=a -timeout=300ms -dead-after=200ms -etcd-version=any -v=9 -data-dir=" + t.TempDir() + " -discovery=" + deadDiscovery(t)
	for _, args := range []string{"--help", "plan --help", "plan -o=json " + line, "plan " + line, line, "-bogus"} {
		_, stdout, stderr := elastic(t, env, strings.Fields(args)...)
		if strings.Contains(stdout+stderr, "hidden") {
			t.Errorf("elastic-etcd %s prints the password:\n%s%s", args, stdout, stderr)
		}
	}
}

// TestTokenIsShortened: logs and plans shorten the token. Only discovery show prints
// it.
func TestTokenIsShortened(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	url, _ := testService(t, server.Options{})
	token := strings.TrimSpace(want(t, 0, "", nil, "discovery", "new", "--server="+url))
	word := token[strings.LastIndex(token, "/")+1:]
	host := []string{"-name=n1", "-initial-advertise-peer-urls=http://127.9.9.1:1", "-data-dir=" + t.TempDir() + "/n1", "-etcd-version=any", "-dead-after=200ms", "-v=9"}
	var cases sync.WaitGroup
	for _, c := range []struct {
		url  string
		code int
		args []string
	}{
		{token, 75, []string{"plan"}},
		{token + "0", 78, []string{"plan"}},
		{token[:len(token)-1] + "x", 78, nil},
		{"http://127.0.0.1:1/" + word, 75, nil},
		{"http:/" + word, 2, nil},
	} {
		cases.Go(func() {
			timeout := "-timeout=1m" // a busy machine needs time for a final answer
			if c.args == nil && c.code == 75 {
				timeout = "-timeout=300ms"
			}
			code, stdout, stderr := elastic(t, nil, slices.Concat(c.args, host, []string{timeout, "-discovery=" + c.url})...)
			if all := stdout + stderr; code != c.code || strings.Contains(all, word[:31]) || (c.url == token || c.code != 75) && !strings.Contains(all, word[:8]+"...") {
				t.Errorf("%q with %q: exit code %d: %s%s", c.args, c.url, code, stdout, stderr)
			}
		})
	}

	cases.Wait()
	if got := want(t, 0, "", nil, "discovery", "show", token); !strings.HasPrefix(got, token+": 0 registered, size 3\n") {
		t.Errorf("show: %s", got)
	}

	v3 := joiner.Discovery{Kind: joiner.KindV3, Token: word, Source: `discovery token "` + word[:8] + `..." at http://h:2379`, Size: 3}
	if got := render.DiscoveryWithToken(v3); got != `discovery token "`+word+`" at http://h:2379: 0 registered, size 3` {
		t.Errorf("show of a word: %s", got)
	}
}
