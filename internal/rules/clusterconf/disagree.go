package clusterconf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Disagreement is a setting with MustAgree in which the hosts differ, together with the settings that depend on it.
type Disagreement struct {
	Names []Name // those that differ
	// Text lists the hosts' values.
	Text string
	// Members are those whose value should change.
	Members []joiner.ID
	// Set is what the cluster should be given. It is empty if the cluster has the values, or if it can hold none of them.
	Set Values
	// Remove are the hosts' own lines that override the cluster's values, or would override Set.
	Remove []LocalLine
}

// pairs are settings that config set accepts only together. The first gives the second its meaning.
var pairs = [][]Name{{CompactionMode, CompactionRetention}, {HeartbeatInterval, ElectionTimeout}, {Recipient, Bucket}}

// Disagreements compares the signed reports. It ignores a host that has yet to fetch this record.
func Disagreements(record Record, members []joiner.Member, reports map[joiner.ID]Report) (all []Disagreement) {
	var hosts []reportingHost
	for _, m := range members {
		if r, hasReported := reports[m.ID]; hasReported && r.Generation == record.Generation {
			hosts = append(hosts, reportingHost{m, r})
		}
	}

	slices.SortFunc(hosts, func(a, b reportingHost) int { return cmp.Compare(a.Name, b.Name) })

	for _, s := range Settings {
		names := []Name{s.Name}
		if i := slices.IndexFunc(pairs, func(pair []Name) bool { return slices.Contains(pair, s.Name) }); i >= 0 {
			names = pairs[i]
		}
		if !s.MustAgree || s.Name != names[0] {
			continue
		}

		if d := compare(names, record.Values, hosts); len(d.Names) > 0 {
			all = append(all, d)
		}
	}

	return all
}

type reportingHost struct {
	joiner.Member
	report Report
}

// value resolves the spellings that etcd treats alike.
func (h reportingHost) value(name Name) string {
	text := h.report.Of(name).Value
	switch {
	case name == Quota && text == "0":
		return Values{}.orDefault(Quota)
	case name == CompactionRetention && number(text) > 0 && h.value(CompactionMode) == "periodic":
		return text + "h"
	}
	return text
}

func compare(names []Name, cluster Values, hosts []reportingHost) Disagreement {
	d := Disagreement{Set: Values{}}
	var texts []string
	models := hosts
	for _, name := range names {
		wanted := cluster[name]
		if wanted == "" {
			wanted = safestValue(name, models)
		}
		if wanted != cluster[name] {
			d.Set[name] = wanted
		}
		if name == CompactionMode { // the retention of another mode has another unit
			models = filter.Keep(hosts, func(h reportingHost) bool { return h.value(name) == wanted })
		}

		differs := slices.ContainsFunc(hosts, func(h reportingHost) bool { return h.value(name) != hosts[0].value(name) })
		if !differs {
			continue
		}

		d.Names = append(d.Names, name)
		texts = append(texts, string(name)+" is "+format.Join(hosts, ", ", func(h reportingHost) string {
			return fmt.Sprintf("%.200s on %q", cmp.Or(h.value(name), "not set"), h.Name)
		}))
		for _, h := range hosts {
			if wanted != "" && h.value(name) != wanted {
				d.addHost(h, name)
			}
		}
	}

	d.Text = strings.Join(texts, "; ")
	helps := slices.ContainsFunc(d.Names, func(name Name) bool { return d.Set[name] != "" })
	if !helps || Change(d.Set).Check(cluster, nil) != nil {
		d.Set = nil
	}

	return d
}

func (d *Disagreement) addHost(h reportingHost, name Name) {
	if !slices.Contains(d.Members, h.ID) {
		d.Members = append(d.Members, h.ID)
	}
	if v := h.report.Of(name); v.Source == FromHost {
		d.Remove = append(d.Remove, LocalLine{Member: h.ID, Host: h.Name, Name: name, Value: v.Value, Place: v.Place, Wins: true})
	}
}

// safestValue returns a value that takes nothing away from any host: the largest limit or time, or all entries of a list. Of
// other values it returns the most common one. It returns "" if the cluster can hold none of them.
func safestValue(name Name, hosts []reportingHost) string {
	s, _ := Lookup(name)
	var values []string
	hostsWith := map[string]int{}
	for _, h := range hosts {
		if value, err := s.Parse(h.value(name)); err == nil && value != "no" {
			values = append(values, value)
			hostsWith[value]++
		}
	}

	if len(values) == 0 {
		return ""
	}

	if name == Recipient || name == CertNames {
		return s.Normalize(strings.Join(values, ","))
	}

	amount := func(text string) int64 {
		d, _ := time.ParseDuration(text)
		return max(number(text), int64(d))
	}

	return slices.MaxFunc(values, func(a, b string) int { return cmp.Or(cmp.Compare(amount(a), amount(b)), hostsWith[a]-hostsWith[b]) })
}

// SetCommand returns the command that gives the cluster these values, or "" if there are none.
func (v Values) SetCommand() string {
	if len(v) == 0 {
		return ""
	}
	return "elastic-etcd config set " + format.Join(v.Names(), " ", func(name Name) string { return format.ShellWord(name.Flag() + "=" + v[name]) })
}
