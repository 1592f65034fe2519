package etcdbin

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func v(minor int64) joiner.Version { return joiner.Version{Major: 3, Minor: minor} }

func packages(minors ...int64) (all []Package) {
	for _, minor := range minors {
		all = append(all, Package{Minor: v(minor), Etcd: v(minor).String()})
	}
	return all
}

func TestChoose(t *testing.T) {
	type seen = joiner.Versions
	used, all := Record{InUse: true}, packages(5, 6, 7)
	ran := func(minor int64) Record { return Record{InUse: true, Minor: v(minor)} }
	data := func(minor int64) seen { return seen{HasData: true, Data: v(minor)} }
	member := func(minor, cluster int64) seen { return seen{HasData: true, Data: v(minor), Cluster: v(cluster)} }
	servers := func(minors ...int64) (s seen) {
		for _, minor := range minors {
			s.Servers = append(s.Servers, v(minor))
		}
		return s
	}

	unformed := func(minors ...int64) seen { return seen{HasData: true, Servers: servers(minors...).Servers} }
	downgrade := func(cluster, format int64) seen {
		return seen{HasData: true, Data: v(cluster), Cluster: v(cluster), Format: v(format), Downgrading: true}
	}

	oldLog := func(cluster int64) seen {
		return seen{HasData: true, Data: v(6), Cluster: v(cluster), OldEntries: true}
	}

	upgrading := func(r Record, to int64, tried bool) Record {
		r.Upgrade = &Upgrade{To: v(to), Tried: tried}
		return r
	}

	for name, c := range map[string]struct {
		Facts
		want string // the program, "own", or "lacks MINOR"
	}{
		"founder":                           {Facts{Record: used, Installed: all}, "3.7"},
		"founder, named by setup":           {Facts{Record: Record{InUse: true, BootstrapWith: v(6)}, Installed: all}, "3.6"},
		"founder, named by the flag":        {Facts{Record: Record{InUse: true, BootstrapWith: v(6)}, RequestedVersion: v(5), Installed: all}, "3.5"},
		"founder, the named one is missing": {Facts{Record: used, RequestedVersion: v(6), Installed: packages(7)}, "lacks 3.6"},
		"founder without a package":         {Facts{Record: used}, "lacks 3.7"},
		"founder after an older one":        {Facts{Record: used, Versions: servers(6, 5), Installed: all}, "3.5"},
		"founder, only a neighbour":         {Facts{Record: used, Versions: servers(5), Installed: packages(6, 7)}, "3.6"},
		"founder two minors ahead":          {Facts{Record: used, Versions: servers(5), Installed: packages(7)}, "lacks 3.5"},
		"founder two minors behind":         {Facts{Record: used, Versions: servers(7), Installed: packages(5)}, "lacks 3.7"},
		"founder, named two minors ahead":   {Facts{Record: used, RequestedVersion: v(7), Versions: servers(5), Installed: all}, "3.5"},
		"founders that started at once":     {Facts{Record: ran(7), Versions: unformed(5), Installed: all}, "3.5"},
		"the same, only a neighbour":        {Facts{Record: ran(7), Versions: unformed(5, 7), Installed: packages(6, 7)}, "3.6"},
		"the same, no other package":        {Facts{Record: ran(7), Versions: unformed(5), Installed: packages(7)}, "lacks 3.5"},
		"the same, the older one":           {Facts{Record: ran(5), Versions: unformed(7), Installed: all}, "3.5"},
		"the same, with its own etcd":       {Facts{OwnVersion: v(5), Versions: unformed(7), Installed: all}, "own"},

		"joiner":                    {Facts{Record: used, Cluster: v(6), Installed: all}, "3.6"},
		"joiner with the old line":  {Facts{Record: Record{InUse: true, BootstrapWith: v(5)}, Cluster: v(7), Installed: all}, "3.7"},
		"joiner that lost its disk": {Facts{Record: ran(5), Cluster: v(6), Installed: all}, "3.6"},
		"joiner with only the next": {Facts{Record: used, Cluster: v(6), Installed: packages(7)}, "lacks 3.6"},
		"joiner of 3.4":             {Facts{Record: used, Cluster: v(4), Installed: all}, "lacks 3.4"},

		"own etcd founds":             {Facts{OwnVersion: v(4), Installed: all}, "own"},
		"own etcd, another is named":  {Facts{Record: Record{BootstrapWith: v(6)}, OwnVersion: v(5), Installed: all}, "3.6"},
		"own etcd fits":               {Facts{OwnVersion: v(5), Cluster: v(5), Installed: all}, "own"},
		"own etcd resumes":            {Facts{OwnVersion: v(5), Versions: member(5, 5), Installed: all}, "own"},
		"own etcd is unknown":         {Facts{Cluster: v(7), Installed: all}, "own"},
		"own etcd founds with next":   {Facts{OwnVersion: v(5), Versions: servers(6), Installed: all}, "own"},
		"own etcd too old to found":   {Facts{OwnVersion: v(5), Versions: servers(7), Installed: all}, "3.7"},
		"own etcd too old to join":    {Facts{OwnVersion: v(4), Cluster: v(7), Installed: all}, "3.7"},
		"own etcd too old, none fits": {Facts{OwnVersion: v(4), Cluster: v(6), Installed: packages(7)}, "lacks 3.6"},
		"own etcd too old to restore": {Facts{OwnVersion: v(4), Restore: v(6), Installed: all}, "3.6"},
		"own etcd restores older":     {Facts{OwnVersion: v(5), Restore: v(5), Versions: member(6, 6), Installed: all}, "own"},

		"member":                       {Facts{Record: ran(5), Versions: member(5, 5), Installed: all}, "3.5"},
		"member ahead of the cluster":  {Facts{Record: ran(6), Versions: member(5, 5), Installed: all}, "3.6"},
		"member, nothing known":        {Facts{Record: ran(6), HasData: true, Installed: all}, "3.6"},
		"member, package removed":      {Facts{Record: ran(6), Versions: member(6, 6), Installed: packages(5, 7)}, "lacks 3.6"},
		"member, record lost":          {Facts{Record: used, Versions: data(6), Installed: all}, "3.6"},
		"member, record is outdated":   {Facts{Record: ran(5), Versions: data(6), Installed: all}, "3.6"},
		"member, data lags":            {Facts{Record: ran(5), Versions: member(5, 6), Installed: all}, "3.6"},
		"member, format is newer":      {Facts{Record: ran(6), HasData: true, Data: v(6), Format: v(7), Installed: all}, "3.7"},
		"member with --etcd-binary":    {Facts{Record: ran(6), Binary: "/opt/etcd", Versions: member(6, 6), Installed: all}, "/opt/etcd"},
		"downgrade":                    {Facts{Record: ran(7), Versions: downgrade(6, 6), Installed: all}, "3.6"},
		"downgrade without a quorum":   {Facts{Record: ran(6), HasData: true, Data: v(5), Downgrading: true, Installed: all}, "3.5"},
		"downgrade, not converted":     {Facts{Record: ran(7), Versions: downgrade(6, 7), Installed: all}, "3.7"},
		"downgrade, not prepared":      {Facts{Record: ran(7), Versions: downgrade(7, 7), Installed: all}, "3.7"},
		"downgrade without a package":  {Facts{Record: ran(7), Versions: downgrade(6, 6), Installed: packages(7)}, "3.7"},
		"downgrade, upgrade unended":   {Facts{Record: upgrading(ran(6), 7, true), HasOpenedData: true, Versions: downgrade(6, 6), Installed: all}, "3.6"},
		"upgrade":                      {Facts{Record: upgrading(ran(5), 6, false), Versions: member(5, 5), Installed: all}, "3.6"},
		"upgrade from the own etcd":    {Facts{Record: upgrading(Record{Minor: v(4)}, 5, false), OwnVersion: v(4), Versions: data(4), Installed: all}, "3.5"},
		"upgrade within a minor":       {Facts{Record: upgrading(Record{Minor: v(5)}, 5, false), OwnVersion: v(5), Versions: data(5), Installed: all}, "3.5"},
		"upgrade, crash after a start": {Facts{Record: upgrading(ran(5), 6, true), HasOpenedData: true, Versions: data(5), Installed: all}, "3.6"},
		"upgrade, data not opened":     {Facts{Record: upgrading(ran(5), 6, true), Versions: data(5), Installed: all}, "3.5"},
		"upgrade, back to the own":     {Facts{Record: upgrading(Record{Minor: v(4)}, 5, true), OwnVersion: v(4), Versions: data(4), Installed: all}, "own"},
		"upgrade, cluster has moved":   {Facts{Record: upgrading(ran(5), 6, true), Versions: member(5, 6), Installed: all}, "3.6"},
		"upgrade, removed in time":     {Facts{Record: upgrading(ran(5), 6, false), Versions: data(5), Installed: packages(5)}, "3.5"},
		"upgrade, removed too late":    {Facts{Record: upgrading(ran(5), 6, true), HasOpenedData: true, Versions: data(5), Installed: packages(5)}, "lacks 3.6"},
		"upgrade that skips a minor":   {Facts{Record: upgrading(ran(5), 7, false), Versions: data(5), Installed: all}, "3.5"},

		"old entries, upgrade":          {Facts{Record: upgrading(ran(6), 7, true), HasOpenedData: true, Versions: oldLog(6), Installed: all}, "3.6"},
		"old entries, own etcd":         {Facts{OwnVersion: v(7), Versions: oldLog(6), Installed: all}, "3.6"},
		"old entries, own etcd alone":   {Facts{OwnVersion: v(7), Versions: oldLog(6)}, "own"},
		"old entries, no 3.6":           {Facts{Record: ran(7), Versions: oldLog(6), Installed: packages(5, 7)}, "3.7"},
		"old entries, cluster at 3.7":   {Facts{Record: ran(7), Versions: oldLog(7), Installed: all}, "3.7"},
		"old entries, --etcd-binary":    {Facts{OwnVersion: v(7), Binary: "/opt/etcd", Versions: oldLog(6), Installed: all}, "/opt/etcd"},
		"old entries, before a restore": {Facts{Record: ran(6), Restore: v(7), Versions: oldLog(6), Installed: all}, "3.7"},

		"restore":                  {Facts{Record: ran(7), Restore: v(5), Versions: data(7), Installed: all}, "3.5"},
		"restore by the next":      {Facts{Record: used, Restore: v(5), Installed: packages(6, 7)}, "3.6"},
		"restore of 3.4":           {Facts{Record: used, Restore: v(4), Installed: packages(7)}, "lacks 3.5"},
		"restore two minors apart": {Facts{Record: used, Restore: v(5), Installed: packages(7)}, "lacks 3.5"},
		"restore of a newer one":   {Facts{Record: used, Restore: v(7), Installed: packages(6)}, "lacks 3.7"},
		"recovery":                 {Facts{Record: ran(6), HasData: true, Recovers: true, Data: v(6), Installed: all}, "3.6"},
		"recovery by the next":     {Facts{Record: ran(6), HasData: true, Recovers: true, Data: v(6), Installed: packages(5, 7)}, "3.7"},
	} {
		p, err := Choose(c.Facts)
		got := p.Etcd
		if missing, is := errors.AsType[*MissingError](err); is {
			got = "lacks " + missing.Minor.String()
		} else if p == (Package{}) {
			got = "own"
		}
		if got != c.want {
			t.Errorf("%s: got %s (%v), want %s", name, got, err, c.want)
		}
	}
}

func TestIsSecondBest(t *testing.T) {
	ran := func(minor int64) Record { return Record{InUse: true, Minor: v(minor)} }
	of34 := joiner.Versions{HasData: true, Data: v(4)}
	for name, c := range map[string]struct {
		Facts
		want bool
	}{
		"a snapshot of 3.4":      {Facts{Record: ran(5), Restore: v(4)}, true},
		"a snapshot of 3.5":      {Facts{Record: ran(7), Restore: v(5)}, false},
		"a recovery of 3.4":      {Facts{Record: ran(4), HasData: true, Recovers: true, Data: v(4)}, true},
		"the record is lost":     {Facts{Record: Record{InUse: true}, Versions: of34}, true},
		"an upgrade":             {Facts{Record: Record{Minor: v(4), Upgrade: &Upgrade{To: v(5)}}, Versions: of34}, false},
		"ahead of the cluster":   {Facts{Record: ran(5), Versions: of34}, false},
		"the unit's own program": {Facts{OwnVersion: v(5), Restore: v(4)}, false},
		"a founder":              {Facts{Record: Record{InUse: true}}, false},
		"3.7 on old entries":     {Facts{Record: ran(7), HasData: true, Data: v(6), OldEntries: true}, true},
	} {
		c.Installed = packages(5, 7)
		if p, err := Choose(c.Facts); err != nil || c.IsFallback(p) != c.want {
			t.Errorf("%s: etcd %s (%v), want second best: %v", name, p.Minor, err, c.want)
		}
	}
}

func TestMissingNamesThePackage(t *testing.T) {
	for minor, want := range map[int64]string{6: "install the package elastic-etcd-etcd-3.6", 4: "install the distribution's etcd 3.4"} {
		if got := (&MissingError{Minor: v(minor)}).Hint(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCheckRollback(t *testing.T) {
	const self = 1
	cluster := func(version int64, other joiner.Member) *joiner.Cluster {
		own := joiner.Member{ID: self, Version: v(5), Health: joiner.Health{Reached: "url"}}
		other.ID = 2
		return &joiner.Cluster{Version: v(version), Members: []joiner.Member{own, other}}
	}

	answers := joiner.Health{Reached: "url"}
	for name, c := range map[string]struct {
		opened  bool
		cluster *joiner.Cluster
		refusal string
	}{
		"not opened":            {false, nil, ""},
		"a voter holds it":      {true, cluster(5, joiner.Member{Version: v(5), Health: answers}), ""},
		"no quorum":             {true, nil, "no quorum"},
		"the cluster has moved": {true, cluster(6, joiner.Member{Version: v(5), Health: answers}), "has version 3.6"},
		"the last host":         {true, cluster(5, joiner.Member{Version: v(6), Health: answers}), "no other voter"},
		"only a learner":        {true, cluster(5, joiner.Member{Version: v(5), Health: answers, Learner: true}), "no other voter"},
		"the voter is silent":   {true, cluster(5, joiner.Member{Version: v(5)}), "no other voter"},
	} {
		err := CheckRollback(FailedUpgrade{From: v(5), HasOpenedData: c.opened, Self: self, Cluster: c.cluster})
		if (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}

// TestChooseOnOldEntries: a host that is to run 3.7 falls back to 3.6 only if its release of 3.7 would crash.
func TestChooseOnOldEntries(t *testing.T) {
	for release, want := range map[string]joiner.Version{"3.7.3": v(6), "3.7.4": v(7)} {
		t.Run(release, func(t *testing.T) {
			p := &Packages{Host: Of(t.TempDir(), "etcd.service"), DataDir: t.TempDir()}
			for minor, installed := range map[string]string{"3.6": "3.6.18", "3.7": release} {
				must(t, os.MkdirAll(p.Dir+"/"+minor, 0o755))
				fakeEtcd(t, p.Dir+"/"+minor+"/etcd", installed)
			}

			must(t, p.Use(joiner.Version{}))
			must(t, p.RecordStart(p.Installed()[1], p.DataDir))

			s := Source{Packages: p}
			s.Choose(t.Context(), joiner.Versions{HasData: true, Data: v(6), OldEntries: true}, joiner.Version{})
			if s.Chosen.Minor != want {
				t.Errorf("chosen etcd = %s, want %s", s.Chosen.Minor, want)
			}
		})
	}
}
