package clusterconf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Heir is a new host, and what it knows about the members that it is to resemble. Those of an adopted cluster have their
// settings in their own files, so the cluster's record does not provide them.
//
// Whoever can write to etcd can replace a report by an earlier one. So a report alone opens no port to other hosts, turns
// nothing off that clients use, and has no effect on TLS or on the destination of backups.
type Heir struct {
	Own     Report
	Chosen  Values // the settings of the host's own configuration and of the cluster's record
	Members []joiner.Member
	Reports map[joiner.ID]Report // a member without one has no say
	DBSize  int64
	Live    Live
}

// Live is what all running members have just been seen to do. It is zero for a restore.
type Live struct {
	V2, Metrics, NoGateway bool
}

// Omission is a way in which the new host will differ from the members.
type Omission struct {
	Text string
	// Name and Value are the setting that would remove the difference, if there is one.
	Name  Name
	Value string
}

// Inherit decides what the host takes over.
func (h Heir) Inherit() (Inheritance, []Omission) {
	d := inheriting{Heir: h}
	values := Values{}
	for _, s := range Settings {
		if value := d.tuning(s); value != "" {
			values[s.Name] = value
		}
	}

	listeners := Listeners{Loopback: d.loopback(), Metrics: d.metrics(), V2: d.v2(), Gateway: d.gateway()}
	return Inheritance{Values: values, Listeners: listeners, OutgrownQuota: h.outgrownQuota()}.UsableWith(h.Chosen), d.omitted
}

// Metrics returns the port for metrics that all members report, or the zero value. The caller probes that port to find
// Live.Metrics.
func (h Heir) Metrics() Port {
	hosts := h.serving()
	port, _ := common(hosts, func(h reportingHost) Port {
		m := h.report.Serving.Metrics
		m.Loopback = false
		return m
	})
	port.Loopback, _ = common(hosts, func(h reportingHost) bool { return port.Port != 0 && h.report.Serving.Metrics.Loopback })
	return port
}

// LockedOut reports whether clients that can use the members could not use this host, for example because it serves
// only https. If so, it also returns how the members serve.
func (h Heir) LockedOut() (former Serving, isLockedOut bool) {
	hosts := h.serving()
	isLockedOut, _ = common(hosts, func(other reportingHost) bool { return h.Own.Serving.LocksOut(*other.report.Serving) })
	if !isLockedOut {
		return Serving{}, false
	}
	return *hosts[0].report.Serving, true
}

func (h Heir) reporting() (hosts []reportingHost) {
	for _, m := range h.Members {
		if r, hasReported := h.Reports[m.ID]; hasReported {
			hosts = append(hosts, reportingHost{m, r})
		}
	}
	slices.SortFunc(hosts, func(a, b reportingHost) int { return cmp.Compare(a.Name, b.Name) })
	return hosts
}

// serving omits the hosts whose release does not report how they serve.
func (h Heir) serving() []reportingHost {
	return slices.DeleteFunc(h.reporting(), func(h reportingHost) bool { return h.report.Serving == nil })
}

// common returns the value that all hosts have. If they differ, it returns the zero value and true.
func common[T comparable](hosts []reportingHost, of func(reportingHost) T) (value T, differs bool) {
	differs = slices.ContainsFunc(hosts, func(h reportingHost) bool { return of(h) != of(hosts[0]) })
	if differs || len(hosts) == 0 {
		return value, differs
	}
	return of(hosts[0]), false
}

// inheriting is the state of one decision.
type inheriting struct {
	Heir
	omitted []Omission
}

func (i *inheriting) omit(name Name, value, text string) {
	if i.Chosen[name] == "" {
		i.omitted = append(i.omitted, Omission{Text: text, Name: name, Value: value})
	}
}

// agreed returns the value that all hosts have. If they differ, it adds an omission that lists their values, and
// returns "".
func (i *inheriting) agreed(name Name, hosts []reportingHost, of func(reportingHost) string) string {
	value, differs := common(hosts, of)
	if differs {
		i.omit(name, "", "the members differ in "+string(name)+": "+format.Join(hosts, ", ", func(h reportingHost) string {
			return fmt.Sprintf("%.200s on %q", cmp.Or(of(h), "not set"), h.Name)
		}))
	}
	return value
}

// tuning returns the value to inherit for a setting, or "".
func (i *inheriting) tuning(s Setting) string {
	// If the record still has a value that a member reports from there, it is among the chosen ones.
	hosts := slices.DeleteFunc(i.reporting(), func(h reportingHost) bool { return h.report.Of(s.Name).Source == FromCluster })
	isSet := slices.ContainsFunc(hosts, func(h reportingHost) bool { return h.report.Of(s.Name).Source.isChosenOnHost() })
	if !isSet && s.Name != CompactionRetention { // members that never compact differ from the default of setup
		return ""
	}

	value := i.agreed(s.Name, hosts, func(h reportingHost) string { return h.value(s.Name) })
	if value == "" && s.MustAgree && s.Name.IsTuning() {
		value = safestValue(s.Name, hosts)
	}

	isAlike := !isSet && value == i.Own.Of(s.Name).Value
	if value == "" || isAlike {
		return ""
	}

	_, modesDiffer := common(hosts, func(h reportingHost) string { return h.value(CompactionMode) })
	parsed, err := s.Parse(value)
	switch {
	case s.Name == CompactionRetention && modesDiffer:
	case !s.Name.IsTuning() || err != nil:
		i.omit(s.Name, value, fmt.Sprintf("the members set %s=%.200s, which is not inherited", s.Name, value))
	case s.Name == Quota && number(parsed) < min(i.DBSize, number(s.Default)):
		i.omit(s.Name, "", "the members report a quota below the size of the database, which is not inherited")
	default:
		return parsed
	}

	return ""
}

// outgrownQuota returns the record's quota if all members override it with larger ones. A host with that quota would stop
// all writes early, or could not join at all.
func (h Heir) outgrownQuota() string {
	recorded := h.Chosen[Quota]
	followsRecord := func(m reportingHost) bool {
		return !m.report.Of(Quota).Source.isChosenOnHost() || number(m.value(Quota)) <= number(recorded)
	}

	hosts := h.reporting()
	hasOwn := h.Own.Of(Quota).Source == FromHost
	if hasOwn || len(hosts) == 0 || slices.ContainsFunc(hosts, followsRecord) {
		return ""
	}
	return recorded
}

func (i *inheriting) loopback() bool {
	hosts := i.serving()
	if len(hosts) == 0 && i.Own.Serving.Issuer != BySecret {
		i.omit(ClientURLs, "", "no member has reported its listeners, so this host listens only on its own address, and not on 127.0.0.1")
	}

	isPlain, _ := common(hosts, func(h reportingHost) bool { return h.report.Serving.LoopbackHTTP })
	if isPlain && !i.Own.Serving.HTTP {
		i.omit(ClientURLs, "", "the members serve http on 127.0.0.1, and this host serves only https there, unless you set "+string(ClientURLs))
	}

	const listens = "with 127.0.0.1"
	agreed := i.agreed(ClientURLs, hosts, func(h reportingHost) string {
		if h.report.Serving.Loopback {
			return listens
		}
		return "without it"
	})

	return agreed == listens
}

func (i *inheriting) metrics() Port {
	urls := i.agreed(MetricsURLs, i.serving(), func(h reportingHost) string { return h.report.Serving.Metrics.anyHostsURL() })
	if urls == "" {
		return Port{}
	}
	if !i.Live.Metrics {
		i.omit(MetricsURLs, urls, "the members report a port for metrics, which is inherited only if this host can reach it on all running members")
		return Port{}
	}
	return i.Metrics()
}

// anyHostsURL returns a URL that opens the port on any host, or "".
func (p Port) anyHostsURL() string {
	switch {
	case p.Network:
		return fmt.Sprintf("%s://0.0.0.0:%d", p.Scheme(), p.Port)
	case p.Loopback:
		return fmt.Sprintf("%s://127.0.0.1:%d", p.Scheme(), p.Port)
	}
	return ""
}

// v2 decides whether the host inherits the v2 API. It relies on the probe of the running members, so it also works with
// members whose release does not report that API.
func (i *inheriting) v2() bool {
	if i.Live.V2 {
		return true
	}

	reported := i.agreed(V2API, i.serving(), func(h reportingHost) string { return strconv.FormatBool(h.report.Serving.V2) })
	if reported == "true" {
		i.omit(V2API, "true", "the members report the v2 API, which is inherited only from running members that serve it")
	}
	return false
}

func (i *inheriting) gateway() Switch {
	value := Switch(i.agreed(Gateway, i.serving(), func(h reportingHost) string { return string(h.report.Serving.Gateway) }))
	if value == Off && !i.Live.NoGateway {
		i.omit(Gateway, string(Off), "the members report that their JSON gateway is off, which is inherited only from running members")
		return ""
	}
	return value
}

// Warning returns the omission with its remedy, for a host with these configuration files. etcdFile may be "".
// restart is the command that restarts etcd, which has usually started by the time that the operator reads this.
func (o Omission) Warning(ownFile, etcdFile, restart string) advice.Warning {
	w := advice.Warning{Text: format.Printable(o.Text)}
	isQuotable := !strings.ContainsFunc(o.Value, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"'\`, r) })
	switch {
	case o.Value == "" || !isQuotable:
	case o.Name.IsEtcds() && etcdFile != "":
		w.Hint = advice.Of("if this host needs that too, write %s: %s into %s, and run: `%s`",
			o.Name.Flag(), o.Value, etcdFile, advice.Shell(restart))
	default:
		apply := "systemctl daemon-reload"
		if o.Name.IsEtcds() {
			apply = restart
		}
		w.Hint = advice.Of("if this host needs that too, run: `echo %s >>%s && %s`",
			string(o.Name)+"="+o.Value, ownFile, advice.Shell(apply))
	}

	return w
}
