package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func releases(t *testing.T, list string) (all []joiner.Release) {
	for text := range strings.FieldsSeq(list) {
		r, err := joiner.ParseRelease(text)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	return all
}

// factsOf returns a healthy cluster with the version of its oldest member, as its first member sees it.
func factsOf(t *testing.T, members, installed string) Facts {
	c := joiner.Cluster{ID: 9, API: "v3", Leader: 1, Named: true}
	for i, r := range releases(t, members) {
		url := fmt.Sprintf("https://10.0.0.%d:2379", i+1)
		m := joiner.Member{ID: joiner.ID(i + 1), Name: fmt.Sprint("n", i+1), PeerURLs: []string{strings.Replace(url, "2379", "2380", 1)}, ClientURLs: []string{url}, Version: r.Version,
			Details: joiner.Details{Version: r.String()}, Health: joiner.Health{Reached: url, QuorumConfirmed: true, Following: true, Match: 5}}
		c.Members, c.Witnesses = append(c.Members, m), append(c.Witnesses, joiner.Witness{Member: m.ID, URL: url, Verified: true})
		if i == 0 || r.Minor < c.Version.Minor {
			c.Version = r.Version
		}
	}
	disk := joiner.Disk{State: joiner.DiskData, ClusterID: 9, MemberID: 1, Running: true}
	return Facts{Observation: joiner.Observation{Disk: disk, Clusters: []joiner.Cluster{c}}, Installed: releases(t, installed)}
}

const allPackages = "3.5.35 3.6.16 3.7.3"

func TestRoute(t *testing.T) {
	downgrading := func(o *joiner.Observation) { o.Clusters[0].Downgrading, o.Clusters[0].Version.Minor = true, 5 }
	for name, c := range map[string]struct {
		members, installed, goal string
		change                   func(*joiner.Observation)
		want                     string
	}{
		"each minor between":        {"3.4.23 3.4.23 3.4.23", allPackages, "3.7", nil, "3.5: [3.5.35 3.6.16 3.7.3] [etcd does not support"},
		"a defect needs a patch":    {"3.5.16 3.5.16 3.5.16", allPackages, "3.6", nil, "3.5: [3.5.35 3.6.16] []"},
		"also that of another":      {"3.5.35 3.5.35 3.5.16", allPackages, "3.6", nil, "3.5: [3.5.35 3.6.16] []"},
		"lost promotions heal":      {"3.5.16 3.5.16 3.5.16", allPackages, "3.6", func(o *joiner.Observation) { o.Disk.LostPromotions = 2 }, "3.5: [3.5.35 3.6.16] []"},
		"that patch is missing":     {"3.5.16 3.5.16 3.5.16", "3.6.16", "3.6", nil, "78 the upgrade to etcd 3.6 needs packages that are not installed: elastic-etcd-etcd-3.5"},
		"that patch is too old":     {"3.5.16 3.5.16 3.5.16", "3.5.21 3.6.16", "3.6", nil, "78 member 1 (\"n1\") runs etcd 3.5.21, which must not be upgraded to 3.6"},
		"a patch is asked for":      {"3.6.6 3.6.6 3.6.6", allPackages, "3.7", nil, "3.6: [3.6.16 3.7.3] []"},
		"and is not installed":      {"3.6.6 3.6.6 3.6.6", "3.7.3", "3.7", nil, "3.7: [3.7.3] [etcd's maintainers ask for 3.6.11"},
		"no patch is needed":        {"3.6.12 3.6.12 3.6.12", allPackages, "3.7", nil, "3.7: [3.7.3] []"},
		"only a patch":              {"3.6.12 3.6.12 3.6.12", allPackages, "3.6.16", nil, "3.6: [3.6.16] []"},
		"another release":           {"3.6.12 3.6.12 3.6.12", allPackages, "3.6.15", nil, "78 the package elastic-etcd-etcd-3.6 has etcd 3.6.16, and not 3.6.15"},
		"all that is missing":       {"3.4.23 3.4.23 3.4.23", "3.6.16", "3.7", nil, "78 the upgrade to etcd 3.7 needs packages that are not installed: elastic-etcd-etcd-3.5 elastic-etcd-etcd-3.7"},
		"after an interruption":     {"3.6.16 3.5.35 3.5.35", "3.6.16 3.7.3", "3.7", nil, "3.6: [3.6.16 3.7.3] []"},
		"past a step":               {"3.6.16 3.5.30 3.5.30", allPackages, "3.6", nil, "3.5: [3.6.16]"},
		"an older minor":            {"3.6.16 3.6.16 3.6.16", allPackages, "3.5", nil, "78 member \"n1\" runs etcd 3.6.16, which is newer than 3.5"},
		"one member is newer":       {"3.5.35 3.6.16 3.5.35", allPackages, "3.5", nil, "78 member \"n2\" runs etcd 3.6.16, which is newer than 3.5"},
		"an older package":          {"3.6.20 3.6.20 3.6.20", allPackages, "3.6", nil, "78 this host runs etcd 3.6.20, and the package elastic-etcd-etcd-3.6 has the older 3.6.16"},
		"an enabled downgrade":      {"3.6.16 3.6.16 3.6.16", allPackages, "3.5", downgrading, "3.5: [3.5.35] []"},
		"v2 data, two minors later": {"3.4.23 3.4.23 3.4.23", allPackages, "3.7", func(o *joiner.Observation) { o.Disk.V2 = joiner.V2Data{Keys: []string{"/service"}, Saved: true} }, "78 the data directory \"\" has keys of the v2 API"},
		"too old":                   {"3.3.25 3.3.25 3.3.25", allPackages, "3.7", nil, "78 cluster 9 has version 3.3, and elastic-etcd can upgrade only etcd 3.4 and later: move to a new cluster"},
	} {
		f := factsOf(t, c.members, c.installed)
		if c.change != nil {
			c.change(&f.Observation)
		}
		goal, _ := ParseGoal(c.goal)
		var route Route
		first, err := f.FirstStep(goal)
		if err == nil {
			route, err = f.Route(first, goal)
		}
		got := fmt.Sprintf("%s: %s %s", first, route.Steps, route.Warnings)
		if err != nil {
			got = fmt.Sprint(exit.Code(err), " ", err)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// TestV2Reads: the probes of /health on 3.4 do not stop an upgrade, and any other use of the API v2 does.
func TestV2Reads(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   int
	}{
		"only reads":         {func(*Facts) {}, 0},
		"writes":             {func(f *Facts) { f.OnlyV2Reads = false }, 78},
		"keys in a snapshot": {func(f *Facts) { f.Observation.Disk.V2.Saved = true }, 78},
		"a member serves v2": {func(f *Facts) { f.Observation.Clusters[0].V2.At = "https://10.0.0.2:2379" }, 78},
	} {
		f := factsOf(t, "3.4.23 3.4.23 3.4.23", allPackages)
		f.Observation.Disk.V2.Logged, f.OnlyV2Reads = true, true
		c.change(&f)
		if _, err := f.Route(minor(5), Goal{Minor: minor(7)}); exit.Code(err) != c.want {
			t.Errorf("%s: got %v, want exit code %d", name, err, c.want)
		}
	}
}

// TestOneStep checks what --this-host waits for, and what it refuses.
func TestOneStep(t *testing.T) {
	for name, c := range map[string]struct {
		members, to string
		change      func(*joiner.Cluster)
		want        int
	}{
		"the next minor":            {"3.5.35 3.5.35 3.5.35", "3.6", nil, 0},
		"two minors":                {"3.5.35 3.5.35 3.5.35", "3.7", nil, 78},
		"down":                      {"3.6.16 3.6.16 3.6.16", "3.5", nil, 78},
		"others in the former step": {"3.6.16 3.5.35 3.5.35", "3.7", nil, 75},
		"the version is not raised": {"3.6.16 3.6.16 3.6.16", "3.7", func(c *joiner.Cluster) { c.Version.Minor = 5 }, 75},
		"the data is not converted": {"3.6.16 3.6.16 3.6.16", "3.7", func(c *joiner.Cluster) { c.Members[0].Details.StorageVersion = joiner.Version{Major: 3, Minor: 5} }, 75},
		"a member is down":          {"3.5.35 3.5.35 3.5.35", "3.6", func(c *joiner.Cluster) { c.Members[2].Health = joiner.Health{Refused: true} }, 75},
	} {
		f := factsOf(t, c.members, allPackages)
		if c.change != nil {
			c.change(&f.Observation.Clusters[0])
		}
		goal, _ := ParseGoal(c.to)
		route, err := f.Route(goal.Minor, goal)
		if err == nil {
			err = f.CheckReplacement(route.Steps[0])
		}
		if exit.Code(err) != c.want {
			t.Errorf("%s: got %v, want exit code %d", name, err, c.want)
		}
	}
}

func TestParseGoal(t *testing.T) {
	for text, want := range map[string]string{"3.7": "3.7", "v3.6.16": "3.6.16", "3.4": "", "4.0": "", "3": "", "latest": "", "3.7;reboot": "", "3.4294967295": ""} {
		if goal, err := ParseGoal(text); (err == nil) != (want != "") || (err == nil && goal.String() != want) {
			t.Errorf("%s: got %s, %v", text, goal, err)
		}
	}
}
