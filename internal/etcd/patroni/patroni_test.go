package patroni

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// keys is a store in which the keys of nodes have a lease.
type keys struct {
	values       map[string]string
	authOff      bool
	broken       error
	reads, asked int
}

func (k *keys) KeyNames(_ context.Context, _ joiner.ID, prefix string, limit int) ([]string, bool, error) {
	k.reads++
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(k.values)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	return names[:min(limit, len(names))], len(names) > limit, k.broken
}

func (k *keys) KeyValues(ctx context.Context, id joiner.ID, prefix string, limit int) (map[string][]byte, bool, error) {
	names, more, err := k.KeyNames(ctx, id, prefix, limit)
	values := map[string][]byte{}
	for _, name := range names {
		values[name] = []byte(k.values[name])
	}
	return values, more, err
}

func (k *keys) LeasedKeyNames(context.Context, joiner.ID, int) ([]string, bool, error) {
	k.reads++
	return slices.DeleteFunc(slices.Collect(maps.Keys(k.values)), func(name string) bool { return !strings.Contains(name, "/members/") }), false, nil
}

func (k *keys) TimeToLive(context.Context, joiner.ID, string) (time.Duration, error) {
	return 0, k.broken
}

func (k *keys) AuthIsOn(context.Context, joiner.ID) (bool, error) {
	k.asked++
	return !k.authOff, nil
}

func node(version string, paused bool) string {
	return fmt.Sprintf(`{"conn_url":"postgres://10.0.0.1:5432/postgres","state":"running","version":%q,"pause":%t}`, version, paused)
}

// nodeOf is what Read makes of node.
func nodeOf(name string, v Version, paused bool) Node {
	return Node{Name: name, Version: v, Paused: paused, Host: "10.0.0.1", State: running}
}

func TestRead(t *testing.T) {
	store := &keys{values: map[string]string{
		"/z/db/pg1/members/a": node("3.0.2", true), "/z/db/pg1/members/b": node("4.1.1.post1", false), "/z/db/pg1/leader": "a",
		"/z/db/pg1/config":           `{"ttl":"40","loop_wait":5,"retry_timeout":-1,"pause":true,"failsafe_mode":"on","postgresql":{}}`,
		"/z/db/pg1/history":          `[[1,83886240,"no recovery target specified","2026-03-10T03:12:41Z","a"]]`,
		"/service/citus/0/members/c": node("4.0.7", false), "/service/citus/2/members/w": node("4.0.7", false), "/service/citus/2/config": "[", "/service/citus/2/leader": "w",
		"/service/7/members/n":  node("4.0.7", false),
		"/service/ended/config": "{}",
		"/club/members/ann":     `{"version":"1.0.0"}`, "/club/members/bob": "\xff", "/club/members/eve": node("new", false),
	}}
	for i := range 3 * maxKeys {
		store.values[fmt.Sprint("/registry/", i)] = ""
	}

	found, err := Read(t.Context(), store, 1)
	usual := Timeouts{30 * time.Second, 10 * time.Second, 10 * time.Second}
	want := Found{Clusters: []Cluster{
		{Dir: "/service/7", Scope: "7", Nodes: []Node{nodeOf("n", Version{4, 0, 7}, false)}, Timeouts: usual},
		{Dir: "/service/citus/0", Scope: "citus", Group: "0", Nodes: []Node{nodeOf("c", Version{4, 0, 7}, false)}, Timeouts: usual},
		{Dir: "/service/citus/2", Scope: "citus", Group: "2", Leader: "w", Nodes: []Node{nodeOf("w", Version{4, 0, 7}, false)}, Timeouts: usual},
		{Dir: "/z/db/pg1", Scope: "pg1", Nodes: []Node{nodeOf("a", Version{3, 0, 2}, true), nodeOf("b", Version{4, 1, 1}, false)}, Paused: true,
			Leader: "a", Failsafe: true, Timeouts: Timeouts{40 * time.Second, 5 * time.Second, 10 * time.Second},
			Promotions: []Promotion{{time.Date(2026, 3, 10, 3, 12, 41, 0, time.UTC), "a"}}},
	}}
	if err != nil || !reflect.DeepEqual(found, want) || store.reads > 30 {
		t.Errorf("after %d reads: %v\n got %+v\nwant %+v", store.reads, err, found, want)
	}
}

func TestCheck(t *testing.T) {
	const exposed, paused, safe = "exposed", "paused", "safe"
	old, halted := node("3.0.2", false), node("3.0.2", true)
	for name, c := range map[string]struct {
		first, second, config, etcds string
		upgrade, authOff, enables    bool
		want                         string
	}{
		"old":                        {first: old, second: old, etcds: "3.7.0", want: exposed},
		"the last old one":           {first: node("4.1.0", false), etcds: "3.6.9", want: exposed},
		"an old replica":             {first: node("4.1.1", false), second: old, etcds: "3.5.28", want: exposed},
		"failsafe mode":              {first: old, config: `{"failsafe_mode":true}`, etcds: "3.4.42", want: exposed},
		"one newer member":           {first: old, etcds: "3.5.16 3.5.30 3.5.16", want: exposed},
		"an upgrade of an old etcd":  {first: old, etcds: "3.4.23", upgrade: true, want: exposed},
		"a pause on its way":         {first: halted, second: old, config: `{"pause":true}`, etcds: "3.7.3", want: exposed},
		"a resume on its way":        {first: halted, second: halted, config: `{}`, etcds: "3.7.3", want: exposed},
		"paused":                     {first: halted, second: halted, config: `{"pause":true}`, etcds: "3.7.3", want: paused},
		"new":                        {first: node("4.1.1", false), second: node("4.10.0", false), etcds: "3.7.3", want: safe},
		"auth is off":                {first: old, etcds: "3.7.3", authOff: true, want: safe},
		"renewals without a login":   {first: old, etcds: "3.4.41 3.5.27", want: safe},
		"3.6 without that demand":    {first: old, etcds: "3.6.8", want: safe},
		"backported":                 {first: node("3.3.9", false), second: node("4.0.8", false), etcds: "3.7.3", want: safe},
		"old beside a lower version": {first: node("3.3.9", false), second: node("4.0.7", false), etcds: "3.7.3", want: exposed},
		"auth enable":                {first: old, etcds: "3.5.28", authOff: true, enables: true, want: exposed},
		"auth enable on 3.6":         {first: old, etcds: "3.6.0", authOff: true, enables: true, want: exposed},
		"auth enable on an old etcd": {first: old, etcds: "3.5.27", authOff: true, enables: true, want: safe},
		"auth enable a second time":  {first: old, etcds: "3.7.3", enables: true, want: safe},
		"no node runs":               {config: `{}`, etcds: "3.7.3", want: safe},
	} {
		store := &keys{authOff: c.authOff, values: map[string]string{"/service/s/members/a": c.first, "/service/s/members/b": c.second, "/service/s/config": c.config}}
		ch := Change{Running: releases(c.etcds), EnablesAuth: c.enables}
		if c.upgrade {
			ch.Next = Latest(joiner.Version{Major: 3, Minor: 5})
		}
		v, partial, err := Check(t.Context(), store, 1, t.TempDir(), ch)
		got := map[[2]int]string{{1, 0}: exposed, {0, 1}: paused, {0, 0}: safe}[[2]int{len(v.Exposed), len(v.Paused)}]
		if got != c.want || partial || err != nil {
			t.Errorf("%s: %s, want %s (%v, %v)", name, got, c.want, partial, err)
		}
		if c.first != old && c.want == safe && store.asked > 0 {
			t.Errorf("%s: it has asked about auth without need", name)
		}
	}

	broken := errors.New("no leader")
	if _, _, err := Check(t.Context(), &keys{broken: broken}, 1, t.TempDir(), Change{Running: releases("3.7.3")}); !errors.Is(err, broken) {
		t.Errorf("a failed read gives %v", err)
	}
}

func TestFix(t *testing.T) {
	for version, want := range map[string]string{
		"2.1.7": "3.3.9", "3.0.2": "3.3.9", "3.3.8": "3.3.9", "3.3.9": "", "3.3.11": "", "4.0.0": "4.0.8", "4.0.7": "4.0.8",
		"4.0.8": "", "4.0.10": "", "4.1.0": "4.1.1", "4.1.1": "", "4.2.0": "", "5.0.0": "",
	} {
		v, _ := parseVersion(version)
		if upgrade, needed := LoginFix.For(v); needed != (want != "") || (needed && upgrade.String() != want) {
			t.Errorf("%s needs %s (%t), want %q", version, upgrade, needed, want)
		}
	}
}

func releases(text string) (all []joiner.Release) {
	for field := range strings.FieldsSeq(text) {
		release, _ := joiner.ParseRelease(field)
		all = append(all, release)
	}
	return all
}

func TestObstacles(t *testing.T) {
	const refused, warned, silent = "refused", "warned", "silent"
	login, proxies := &Config{Name: "a", HasLogin: true}, &Config{Name: "a", HasLogin: true, UsesProxies: true}
	for name, c := range map[string]struct {
		auth           bool
		from, to, want string
		own            *Config
	}{
		"to 3.6 with a login":           {false, "3.5.35", "3.6.0", refused, login},
		"to 3.7 in one command":         {false, "3.4.23", "3.7.3", refused, login},
		"to 3.6 without a login":        {false, "3.5.35", "3.6.16", warned, &Config{Name: "a"}},
		"to 3.6, Patroni is elsewhere":  {false, "3.5.35", "3.6.16", warned, nil},
		"to 3.6, this node is not old":  {false, "3.5.35", "3.6.16", warned, &Config{Name: "b", HasLogin: true}},
		"to 3.5 with a login":           {false, "3.4.23", "3.5.35", silent, login},
		"on 3.6 already, with a login":  {false, "3.6.16", "3.7.3", warned, login},
		"on 3.6 already":                {false, "3.6.16", "3.7.3", silent, nil},
		"a patch without use_proxies":   {true, "3.5.27", "3.5.28", refused, login},
		"a minor without use_proxies":   {true, "3.4.23", "3.5.35", refused, login},
		"a patch with use_proxies":      {true, "3.6.8", "3.6.9", warned, proxies},
		"an older patch":                {true, "3.5.16", "3.5.27", silent, login},
		"a restart with use_proxies":    {true, "3.6.16", "3.6.16", silent, proxies},
		"a restart without use_proxies": {true, "3.6.16", "3.6.16", warned, login},
	} {
		paused := Cluster{Dir: "/service/s", Paused: true, Local: Local{Node: c.own}, Nodes: []Node{nodeOf("a", Version{4, 0, 7}, true), nodeOf("b", Version{4, 0, 8}, true)}}
		v := Judge([]Cluster{paused}, Change{Auth: c.auth, Running: releases(c.from), Replaced: releases(c.from), Next: releases(c.to)[0]})
		said, got := "", silent
		if err := v.Refusal(nil); err != nil {
			said, got = err.Error(), refused
		} else if warnings := v.Warnings(); len(warnings) > 0 {
			said, got = fmt.Sprint(warnings), warned
		}
		remedy := map[bool]string{true: "add use_proxies: true", false: "remove username and password"}[c.auth]
		if got != c.want || (got != silent && !strings.Contains(said, remedy)) {
			t.Errorf("%s: %s, want %s: %s", name, got, c.want, said)
		}
	}
}

func TestAdvice(t *testing.T) {
	nodes := []Node{{Name: "a\x1b", Version: Version{3, 0, 2}}}
	clusters := []Cluster{
		{Dir: "/service/-a; b\n", Scope: "-a; b\n", Nodes: nodes, Local: Local{File: "/a b.yml", Units: []string{"patroni@a b"}}},
		{Dir: "/service/citus/2", Scope: "citus", Group: "2", Nodes: nodes},
		{Dir: "/service/slow", Scope: "slow", Nodes: nodes, Paused: true, Local: Local{File: "/slow.yml", Units: []string{"one", "two"}}},
	}
	want := []string{`patronictl -c '/a b.yml' pause --wait -- '-a; b\n'`, "patronictl -c FILE pause --wait --group 2 citus"}
	if got := Pause(clusters); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	refusal := Verdict{Exposed: clusters}.Refusal(clusters).Error()
	for _, part := range []string{
		`"/service/slow" (Patroni 3.0.2, whose node "a\x1b" has not noticed`, "with its configuration as FILE",
		"run: systemctl restart 'patroni@a b'; systemctl restart UNIT", "; systemctl restart one two; ", "patronictl -c /slow.yml list slow shows",
	} {
		if strings.ContainsAny(refusal, "\n\x1b") || !strings.Contains(refusal, part) {
			t.Errorf("want %q in %q", part, refusal)
		}
	}
}

func TestTimeouts(t *testing.T) {
	old, current := Version{3, 1, 2}, Version{3, 2, 0}
	for _, c := range []struct {
		version      Version
		config, want string
	}{
		{old, `{"ttl":10,"loop_wait":2.9,"retry_timeout":" 20"}`, "{10s 2s 20s}"},
		{old, `{"ttl":1e300,"loop_wait":"NaN","retry_timeout":{}}`, "{24h0m0s 10s 10s}"},
		{current, `{"ttl":10,"loop_wait":2,"retry_timeout":1}`, "{20s 2s 3s}"},
		{current, `{"retry_timeout":12}`, "{30s 6s 12s}"},
		{current, `{"retry_timeout":60}`, "{30s 1s 14s}"},
	} {
		cluster := Cluster{Nodes: []Node{{Version: c.version}}}
		cluster.setConfig([]byte(c.config))
		if got := fmt.Sprint(cluster.Timeouts); got != c.want {
			t.Errorf("Patroni %s with %s: %s, want %s", c.version, c.config, got, c.want)
		}
	}
}

func TestHistory(t *testing.T) {
	const line = `[4,1,"why","2026-03-10T04:12:41.503918+01:00","b"]`
	got := parseHistory([]byte(`[[1,1,"why"],7,[2,1,"why","noon","a"],[3,1,"why","2026-03-09T00:00:00+00:00"],` + line + `]`))
	if len(got) != 2 || got[0].Node != "" || got[1].Node != "b" || got[1].Time.UTC().Format(time.TimeOnly) != "03:12:41" {
		t.Errorf("got %v", got)
	}
	if got := parseHistory([]byte("[" + strings.Repeat(line+",", 1000) + line + "]")); len(got) != maxPromotions {
		t.Errorf("it keeps %d promotions", len(got))
	}
}

func TestGroupsAreBounded(t *testing.T) {
	var clusters []Cluster
	for i := range 1000 {
		clusters = append(clusters, Cluster{Dir: fmt.Sprint("/", i), Scope: fmt.Sprint(i)})
	}
	groups := GroupBy(clusters, func(c Cluster) string { return strings.TrimPrefix(c.Dir[len(c.Dir)-1:], "0") })
	if len(groups) != maxGroups || groups[0].String() != "/1, /11, /21, /31, /41 and 95 more: 1" {
		t.Fatalf("got %v", groups)
	}
	if advice := groups[0].HowToSet("ttl=30").String(); strings.Count(advice, "patronictl") != maxPerGroup {
		t.Error(advice)
	}
}
