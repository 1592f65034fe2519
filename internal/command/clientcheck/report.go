package clientcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Cause is the kind of a finding. docs/reference/json.md lists the values.
type Cause string

const (
	badConfig        Cause = "configuration"
	unreadableFile   Cause = "unreadable-file"
	unreachable      Cause = "unreachable"
	staleHost        Cause = "stale-host"
	advertisedURL    Cause = "advertised-url"
	wrongProtocol    Cause = "protocol"
	wrongCA          Cause = "ca"
	certName         Cause = "certificate-name"
	certDate         Cause = "certificate-date"
	clientCert       Cause = "client-certificate"
	commonName       Cause = "common-name"
	v2API            Cause = "v2-api"
	gatewayOff       Cause = "gateway-off"
	gatewayBroken    Cause = "gateway-broken"
	badLogin         Cause = "login"
	denied           Cause = "permission"
	noQuorum         Cause = "no-quorum"
	refused          Cause = "refused"
	useProxies       Cause = "use-proxies"
	oldPatroni       Cause = "old-patroni"
	newCluster       Cause = "new-cluster"
	slowLogin        Cause = "slow-login"
	patronictlFailed Cause = "patronictl"
)

// moveToV3 mentions the pause, because the two APIs have separate keys, so a node that moves alone sees no leader.
const moveToV3 = "use a section etcd3 in place of this one. Pause a running Patroni cluster first, and move all its nodes, as docs/move.md describes"

// Finding is a problem or a warning.
type Finding struct {
	Cause Cause         `json:"cause"`
	Place string        `json:"place"`
	Text  string        `json:"text"`
	Hint  advice.Advice `json:"hint"`
}

// Report is the result of a check.
type Report struct {
	Version    *string   `json:"patroni_version"`
	User       string    `json:"user"`
	Hosts      []Host    `json:"hosts"` // the configured ones come first
	Problem    *Finding  `json:"problem"`
	Warnings   []Finding `json:"warnings"`
	Patronictl Trial     `json:"patronictl"`

	path          string // of the configuration
	otherPassword string // see target.fileWithOtherPassword
}

func works(h Host) bool { return h.Problem == nil }

// judge decides whether Patroni gets as far as its leader key. Patroni asks the configured hosts for the members. Unless
// it has use_proxies, it then uses only the URLs that the members advertise.
func (r *Report) judge(t *target, version string) {
	r.Version = format.OrNull(strings.TrimPrefix(version, "patroni "))
	configured, members := r.Hosts[:len(t.urls)], advertised(r.Hosts)
	used := filter.Keep(r.Hosts, func(h Host) bool { return t.usesProxies || slices.Contains(members, h.URL) })
	switch {
	case len(members) == 0:
		r.Problem = cmp.Or(firstCause(configured), &Finding{noQuorum, t.hostsPlace, "no member has a client URL yet",
			advice.Of("run `elastic-etcd status` on a member").On(advice.AnyMember)})
	case !slices.ContainsFunc(used, works) && slices.ContainsFunc(configured, works):
		r.Problem = &Finding{advertisedURL, t.hostsPlace, "Patroni switches to the URLs that the members advertise, and none works: " + firstCause(used).Text,
			advice.Of("correct etcd's advertise-client-urls. " +
				"If Patroni must connect through a proxy or load balancer, set use_proxies: true")}
	case !slices.ContainsFunc(used, works):
		r.Problem = firstCause(r.Hosts)
	case t.usesProxies && !t.isV2() && !configured[0].answered:
		r.Problem = &Finding{useProxies, t.hostsPlace, "with use_proxies, Patroni exits at startup if its first host fails: " + configured[0].Problem.Text,
			advice.Of("put a working host first, or remove use_proxies if Patroni does not need it")}
	}

	isOld, isKnown := patroni.IsOld(version)
	switch obstacle := t.obstacleForOld(r.Hosts); {
	case obstacle == nil:
	case !isKnown:
		obstacle.Hint = advice.Of("if Patroni is that old, %s. To check a version, pass --patroni-version",
			obstacle.Hint)
		r.Warnings = append(r.Warnings, *obstacle)
	case isOld:
		r.Problem = cmp.Or(r.Problem, obstacle)
	}

	if r.Problem == nil {
		r.addWarnings(t, isKnown && isOld, isKnown && !isOld)
	}
}

// firstCause prefers a host that has answered, because Patroni gets past one that is down.
func firstCause(hosts []Host) (first *Finding) {
	for _, h := range hosts {
		if !works(h) && h.Problem.Cause != unreachable {
			return h.Problem
		}
		first = cmp.Or(first, h.Problem)
	}
	return first
}

// obstacleForOld returns the reason why an old Patroni would not start, or nil.
func (t *target) obstacleForOld(hosts []Host) *Finding {
	listsWithoutLogin := func(h Host) bool { return len(h.memberURLs) > 0 && !h.listNeedsLogin }
	switch {
	case !slices.ContainsFunc(hosts, works):
	case !t.usesProxies && !slices.ContainsFunc(hosts[:len(t.urls)], listsWithoutLogin):
		return &Finding{oldPatroni, t.place("use_proxies"), patroni.Old + " lists the members before it logs in, which this etcd rejects, or will after a patch release",
			advice.Of("upgrade Patroni, or set use_proxies: true")}
	case slices.ContainsFunc(hosts, func(h Host) bool { return h.newAuthOffError }):
		return &Finding{oldPatroni, t.place("username"), patroni.Old + " does not start with a login while this etcd has authentication disabled",
			advice.Of("upgrade Patroni, or remove username and password")}
	}
	return nil
}

// addWarnings lists the risks of a configuration with which Patroni starts.
func (r *Report) addWarnings(t *target, isOld, isCurrent bool) {
	warn := func(cause Cause, place, text, hint string) {
		r.Warnings = append(r.Warnings, Finding{cause, place, text, advice.Text(hint)})
	}

	first := r.Hosts[slices.IndexFunc(r.Hosts, works)]
	for _, h := range r.Hosts {
		isDown := !works(h) && h.Problem.Cause == unreachable
		isUnlisted := !t.usesProxies && !slices.Contains(first.memberURLs, h.URL)
		switch {
		case isDown && isUnlisted:
			warn(staleHost, t.hostsPlace, h.Problem.Text, "no member advertises that URL, so use the current ones: "+strings.Join(first.memberURLs, ", "))
		case !works(h):
			r.Warnings = append(r.Warnings, *h.Problem)
		case h.clusterID != first.clusterID:
			warn(staleHost, t.hostsPlace, first.URL+" and "+h.URL+" belong to different clusters, so two nodes can each become the primary", "list only the members of one cluster")
		}
	}

	if len(first.otherDirs) > 0 {
		r.Warnings = append(r.Warnings, t.newClusterWarning(first.otherDirs))
	}

	listsMembers := !slices.ContainsFunc(t.urls, func(url string) bool { return !slices.Contains(first.memberURLs, url) })
	if isCurrent && t.usesProxies && listsMembers {
		warn(useProxies, t.place("use_proxies"), "with use_proxies, Patroni does not discover new members", "remove it, because this Patroni does not need it")
	}

	if isOld && first.listNeedsLogin {
		warn(oldPatroni, t.place("username"), patroni.Old+" can lose its leader key when a member restarts", "upgrade Patroni")
	}

	if place := t.config["namespace"].emptyPlace(); place != "" {
		warn(badConfig, place, fmt.Sprintf("the namespace is empty, so the keys are below %q instead of /service/", t.watchedDir), "remove it, unless the other nodes have it too")
	}

	if t.isV2() {
		warn(v2API, t.config["etcd"].place, "Patroni uses the v2 API, which etcd 3.6 does not have. Only reading was checked", moveToV3)
	}

	if consul := t.config["consul"]; consul.isSet() {
		warn(badConfig, consul.place, "Patroni uses Consul instead of etcd if Python's module for it is installed", "remove the section consul")
	}
}

// newClusterWarning names the existing cluster that the node was most likely meant to join. It is no error, because several
// clusters may share etcd, even with the same scope.
func (t *target) newClusterWarning(otherDirs []string) Finding {
	scope := t.config["scope"]
	place := scope.place
	other := otherDirs[0]
	if i := slices.IndexFunc(otherDirs, func(dir string) bool { return strings.Contains(dir+"/", "/"+scope.Value+"/") }); i >= 0 {
		place = cmp.Or(t.config["namespace"].place, place)
		other = otherDirs[i]
	}
	return Finding{newCluster, place, fmt.Sprintf("there are no keys below %q, so this node would become the primary of a new cluster, beside the one in %q", t.watchedDir, other+"/"),
		advice.Of("if it is to join an existing cluster, use the namespace and the scope of that cluster's nodes")}
}

func (r Report) verdict() string {
	can := "should be able to"
	switch {
	case r.Problem != nil:
		can = "cannot"
	case r.Patronictl.Result == succeeded:
		can = "can"
	}
	return fmt.Sprintf("Patroni (%s) %s use etcd as the Unix user %s", *cmp.Or(r.Version, new("version unknown")), can, r.User)
}

// Err returns the error that gives the command its exit status, or nil.
func (r Report) Err() error {
	switch {
	case r.Problem == nil:
		return nil
	case r.Problem.Cause == unreachable, r.Problem.Cause == noQuorum, r.Problem.Cause == slowLogin,
		r.Problem.Cause == patronictlFailed && r.Patronictl.Result == timedOut:
		return exit.Silently(joiner.ExitNotNow)
	}
	return exit.Silently(joiner.ExitNeedsHuman)
}
