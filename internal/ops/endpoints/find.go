package endpoints

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	settleTimeout = 3 * time.Second // how long to wait for an election or a membership change to finish
	retryPause    = 500 * time.Millisecond
)

// generatedPassword matches the passwords of client add, which come from crypto/rand.Text. A password that a person has
// chosen may be in use in several clusters.
var generatedPassword = lazyregexp.New(`^[A-Z2-7]{26,}$`)

// Search finds the voters from a host that is not a member.
type Search struct {
	API    *etcdapi.API
	TLS    bool
	Seeds  []string // client URLs that the operator gave
	Last   State
	Accept joiner.ID // the cluster that is allowed to replace the last one (--accept), or 0
	// HasUniqueLogin means that API logs in with a password that client add has generated for one cluster.
	HasUniqueLogin bool
}

// Find queries the seeds, and the members that the last run found.
func (s Search) Find(ctx context.Context) (l List, err error) {
	if last, same := s.lastListIfCurrent(ctx); same {
		return last, nil
	}
	end := time.Now().Add(settleTimeout)
	_ = sleep.Until(ctx, retryPause, func() bool {
		l, err = s.askAll(ctx)
		temporary := err != nil && exit.Code(err) == joiner.ExitNotNow
		return !temporary || time.Now().After(end)
	})
	return l, err
}

// lastListIfCurrent asks a single member whether the last list is still current. It does not ask all members, because
// each query may need a login, and each login adds a raft entry and a token that all members keep in memory.
func (s Search) lastListIfCurrent(ctx context.Context) (l List, same bool) {
	changesCluster := s.Accept != 0 && s.Accept != s.Last.Cluster
	if len(s.Last.Seeds) == 0 || changesCluster {
		return l, false
	}
	answers, _ := s.API.Rosters(ctx, []string{s.Last.Seeds[rand.IntN(len(s.Last.Seeds))]})
	if len(answers) == 0 {
		return l, false
	}
	l, err := s.listOf(ctx, joiner.Cluster{ID: answers[0].Cluster, Members: answers[0].Members, From: answers[0].URL})
	return l, err == nil && l.Cluster == s.Last.Cluster && slices.Equal(l.URLs, s.Last.Seeds) && slices.Equal(l.members, s.Last.Members)
}

// listOf leaves out the members that the cluster's verdict names. While auth is on, an application may not read that, and
// relies on the host of such a member to stop it.
func (s Search) listOf(ctx context.Context, c joiner.Cluster) (List, error) {
	if shared, _ := s.API.GetAt(ctx, c.From, records.Hashes.Name); shared != nil {
		c.MarkOutvoted(divergence.ParseVerdict(shared).Among(c.Members).Outvotes)
	}
	return ListOf(c, s.TLS)
}

// askAll queries all known addresses, and then the other voters that their answers list. Without TLS, a member list is
// trusted only if a quorum of its voters confirms it.
func (s Search) askAll(ctx context.Context) (List, error) {
	asked := slices.Concat(s.Seeds, s.Last.Seeds)
	answers, failures := s.API.Rosters(ctx, asked)
	for _, t := range answers {
		asked = append(asked, t.URL)
	}

	var listed []string
	for _, t := range answers {
		l, _ := ListOf(joiner.Cluster{Members: t.Members}, s.TLS)
		listed = append(listed, slices.DeleteFunc(l.URLs, func(url string) bool { return slices.Contains(asked, url) })...)
	}

	more, moreFailures := s.API.Rosters(ctx, listed)
	// A list is accepted if enough servers have reported it, and its Witnesses lists those servers. A dispute is a
	// conflict between two lists of one cluster.
	accepted, disputes := joiner.AcceptLists(append(answers, more...), nil, joiner.Discovery{})
	if err := s.checkDisputes(disputes); err != nil {
		return List{}, err
	}

	if len(accepted) == 0 {
		return List{}, noQuorumError(append(failures, moreFailures...))
	}

	var clusters []joiner.Cluster
	for _, b := range accepted {
		clusters = append(clusters, joiner.Cluster{ID: b.Cluster, Members: b.Members, From: b.Witnesses[0].URL})
	}

	return s.ChooseCluster(ctx, clusters)
}

// checkDisputes returns an error if the member list of a cluster that may be the tracked one is disputed.
func (s Search) checkDisputes(disputes []joiner.Dispute) error {
	for _, d := range disputes {
		if s.Last.Cluster == 0 || d.Cluster == s.Last.Cluster {
			return exit.NotNow(fmt.Errorf("%s and %s report different member lists", d.One, d.Other))
		}
	}
	return nil
}

// ChooseCluster chooses the cluster to track from several that have a quorum, and returns its list. An unrelated
// cluster may reuse an address, so after the first run it accepts only the cluster that --accept names, the cluster of
// the last run, or a cluster that was restored from a snapshot of that one, in this order.
func (s Search) ChooseCluster(ctx context.Context, clusters []joiner.Cluster) (List, error) {
	for _, ours := range []func(joiner.Cluster) bool{
		func(c joiner.Cluster) bool { return c.ID == s.Accept },
		func(c joiner.Cluster) bool { return c.ID == s.Last.Cluster },
		func(joiner.Cluster) bool { return s.Last.Cluster == 0 && s.Accept == 0 && len(clusters) == 1 },
		func(c joiner.Cluster) bool { return s.Last.Cluster != 0 && s.isRestoredFromLast(ctx, c) },
	} {
		if i := slices.IndexFunc(clusters, ours); i >= 0 {
			return s.listOf(ctx, clusters[i])
		}
	}

	var found []string
	for _, c := range clusters {
		found = append(found, fmt.Sprintf("cluster %s answers at %s", c.ID, c.From))
	}

	if s.Last.Cluster == 0 {
		return List{}, exit.Refused(fmt.Errorf("%s: choose the cluster to track, for example with --accept=%s", strings.Join(found, ", and "), clusters[0].ID))
	}

	return List{}, exit.Refused(fmt.Errorf("the file tracks cluster %s, of which no quorum answers, but %s. "+
		"If that cluster has replaced it, for example after a restore, add --accept=%s",
		s.Last.Cluster, strings.Join(found, ", and "), clusters[0].ID))
}

// isRestoredFromLast reports whether a cluster is known to have been restored from a snapshot of the cluster that the
// last run found. The evidence is in the recovery markers: keys in which a restore names the members that it has left
// behind.
//
// While auth is on, an application is not allowed to read those keys. But etcd denies the permission only after it has
// accepted the login. If the password was generated for the former cluster, and TLS has verified the server, the denial
// therefore proves that this cluster has the users of the former one.
func (s Search) isRestoredFromLast(ctx context.Context, c joiner.Cluster) bool {
	marks, err := s.API.RestoreMarkers(ctx, c.From)
	var denial interface{ LacksRole() bool }
	if errors.As(err, &denial) && denial.LacksRole() {
		return s.HasUniqueLogin && strings.HasPrefix(c.From, "https://")
	}
	return slices.ContainsFunc(marks, func(mark joiner.RecoveryMarker) bool {
		return slices.ContainsFunc(s.Last.Members, func(m joiner.ID) bool { return mark.LeftByRestore(m, s.Last.Cluster) })
	})
}

func noQuorumError(failures []joiner.Failure) error {
	if i := slices.IndexFunc(failures, func(f joiner.Failure) bool { return f.Denied != "" }); i >= 0 {
		return exit.Refused(fmt.Errorf("%s denies access: %s: check --cacert, --cert, --key, --user and --password-file", failures[i].URL, failures[i].Error))
	}
	var text strings.Builder
	text.WriteString("no quorum confirms a member list")
	for _, f := range failures[:min(len(failures), 5)] {
		fmt.Fprintf(&text, "; %s: %s", f.URL, f.Error)
	}
	return exit.NotNow(errors.New(text.String()))
}

// OfMember returns the list for the cluster that this host's data belongs to. The data identifies that cluster
// reliably, so the cluster is accepted even if the last run found a different one.
func OfMember(p joiner.Policy, o joiner.Observation, tls bool) (List, error) {
	s, _ := joiner.StatusOf(p, o)
	// Backed means that TLS or the members in this host's data confirm the list. In a cluster of one, no other member
	// can do that, so it is enough that this host's own member is among the servers that have reported it (Witnesses).
	confirmedByOwnMember := slices.ContainsFunc(s.Cluster.Witnesses, func(w joiner.Witness) bool { return w.Member == o.Disk.MemberID })
	trusted := s.Backed || confirmedByOwnMember
	confirmed := s.Quorum && trusted
	if !confirmed || s.Cluster.ID != o.Disk.ClusterID {
		return List{}, noQuorumError(o.Failures)
	}
	return ListOf(s.Cluster, tls)
}

// SpeaksTLS reports whether a host is configured with TLS files for the client ports.
func SpeaksTLS(s settings.Settings) bool { return s.Client != etcdapi.TLSFiles{} }

// Observer observes this host's data directory and discovery sources, and the clusters that they lead to.
type Observer func(context.Context) (joiner.Status, joiner.Observation, error)

// Find returns the voters, and works on any host. On a member, the data directory identifies the cluster. Any other
// host first queries --endpoints and the last known members, as an application could, and uses its other discovery
// sources only if that fails.
func Find(ctx context.Context, s settings.Settings, observe Observer, last State, accept joiner.ID) (List, error) {
	// Without PeerTLS, New would read the files of s.Client, and a host that has only the secret has none.
	api, err := etcdapi.New(etcdapi.Config{
		Endpoints:    s.Endpoints,
		Client:       s.Client,
		ClientTLS:    s.ClientTLS,
		PeerTLS:      s.ClientTLS,
		CipherSuites: s.CipherSuites,
		As:           s.Credentials,
	})
	if err != nil {
		return List{}, exit.Usagef("%w", err)
	}
	defer api.Close()

	search := Search{API: api, TLS: SpeaksTLS(s), Seeds: s.Endpoints, Last: last, Accept: accept}
	search.HasUniqueLogin = generatedPassword().MatchString(s.Credentials.Password)
	seeded := len(s.Endpoints)+len(last.Seeds) > 0
	if seeded && s.Policy.DataDir == "" {
		hasOtherSources := s.Sources.Bootstrap.Flag != "" || len(s.Sources.Hints) > 0
		if l, err := search.Find(ctx); err == nil || !hasOtherSources {
			return l, err
		}
	}

	status, o, err := observe(ctx)
	switch {
	case err != nil:
		return List{}, exit.Refused(err)
	case o.Disk.State == joiner.DiskData:
		return OfMember(s.Policy, o, search.TLS)
	case status.Quorum:
		return search.ChooseCluster(ctx, []joiner.Cluster{status.Cluster})
	case seeded && s.Policy.DataDir != "":
		return search.Find(ctx)
	}

	return List{}, noQuorumError(o.Failures)
}
