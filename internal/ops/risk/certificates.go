package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// expiryNotice is how long before its expiry a certificate is reported.
const expiryNotice = 14 * 24 * time.Hour

// certificates names the files on this host. Of another member, it knows only when the chain that it presents expires.
func certificates(f Facts) (all []Risk) {
	if f.hasFirstAid(CertificateEnds) {
		return nil
	}

	notice := expiryNotice
	what := "the certificate of %s, or its CA"
	remedy := advice.Of("Renew it. To see which file it is, run on its host: `elastic-etcd doctor`").On(advice.ThoseHosts)
	if f.CertLifetime > 0 { // maintain renews a certificate after half of its lifetime
		notice = min(notice, f.CertLifetime/3)
		what = "the certificate of %s"
		remedy = advice.Of("On its host, check that %s is active, and run: `elastic-etcd maintain`", maintainTimer).On(advice.ThoseHosts)
	}

	for _, m := range f.knownMembers() {
		expiry := m.Details.CertificateEnds
		isNamed := false
		if m.ID == cmp.Or(f.Status.Self, f.Disk.MemberID) {
			expiry = cmp.Or(expiry, f.Status.CertificateEnds)
			for _, c := range f.Certificates {
				all = append(all, f.expiringFile(m, c)...)
				isNamed = isNamed || c.Expires.Equal(expiry)
			}
		}
		if !isNamed {
			all = append(all, f.expiring(m, expiry, notice, fmt.Sprintf(what, incidentMember(m)), remedy)...)
		}
	}

	return all
}

func (f Facts) expiringFile(m joiner.Member, c host.Certificate) []Risk {
	kind := "certificate"
	remedy := advice.Of("Renew it. etcd loads the new file without a restart.")
	switch {
	case c.IsCA:
		kind, remedy = "CA", advice.Of("Replace the CA on all members and clients. "+
			"etcd loads its trusted CAs only at a start. %s", f.restartEachAdvice())
	case c.Use == host.UsedByPatroni && f.HasSecret:
		remedy = advice.Of("Renew it with elastic-etcd client renew, and reload Patroni.")
	case c.Use == host.UsedByPatroni:
		remedy = advice.Of("Renew it, and reload Patroni.")
	}
	found := f.expiring(m, c.Expires, expiryNotice, fmt.Sprintf("the %s in %q on %s, for %s", kind, c.File, incidentMember(m), c.Use), remedy)
	if len(found) > 0 && c.Use == host.UsedByPatroni { // that may be a file which Patroni no longer uses
		found[0].Harms = false
	}
	return found
}

func (f Facts) expiring(m joiner.Member, expiry time.Time, notice time.Duration, what string, remedy advice.Advice) []Risk {
	left := expiry.Sub(f.Now)
	if expiry.IsZero() || left >= notice {
		return nil
	}
	urgency := Soon
	if left < notice/7 {
		urgency = Now
	}
	r := aboutMember(m, CertificateEnds, urgency, what+": "+render.Validity(expiry, f.Now), remedy)
	r.Harms = left <= 0
	return []Risk{r}
}

// rejectionWindow is how far back etcd's log is searched for expired clients. It is short, because the risk remains for
// that long after the certificate has been renewed.
const rejectionWindow = 10 * time.Minute

// expiredClients reports the applications that this host's etcd rejects. Their certificates are on other machines, so
// only etcd's log shows that they have expired.
func expiredClients(f Facts) []Risk {
	const maxAddresses = 5
	var addresses []string
	for _, l := range slices.Backward(f.ExpiredClients) {
		if len(addresses) < maxAddresses && !slices.Contains(addresses, l.Text) {
			addresses = append(addresses, l.Text)
		}
	}

	if len(addresses) == 0 {
		return nil
	}

	own := f.Status.Own()
	last := f.ExpiredClients[len(f.ExpiredClients)-1].Time
	text := fmt.Sprintf("etcd on %s has rejected connections from %s, most recently %s ago, because the client's certificate or its CA "+
		"has expired or is not valid yet", incidentMember(own), strings.Join(addresses, ", "), max(f.Now.Sub(last), time.Second).Round(time.Second))
	remedy := "Renew the certificate of the application there, and make the application load it."
	if f.HasSecret {
		remedy += " If elastic-etcd has issued it, use elastic-etcd client renew."
	}

	return []Risk{aboutMember(own, ClientExpired, Now, text, advice.Text(remedy))}
}

// FirstExpiry returns when the first certificate or CA that this host depends on expires, or zero.
func (f Facts) FirstExpiry() time.Time {
	times := []time.Time{f.Status.CertificateEnds, f.Status.Own().Details.CertificateEnds}
	for _, c := range f.Certificates {
		times = append(times, c.Expires)
	}
	slices.SortFunc(times, time.Time.Compare)
	return cmp.Or(times...)
}
