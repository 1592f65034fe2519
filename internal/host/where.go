package host

import (
	"slices"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxFollowed bounds the registrations that are followed in one look, and their URLs.
// Every host that knows the token can write as many as the service takes.
const maxFollowed = 64

// Where returns where members may be. Addresses that the administrator wrote, in a list
// or a hint, are asked even over plain http.
func Where(d joiner.Discovery, hints []joiner.Hint, looks int) (at etcdapi.Where) {
	at.Discovery = d
	at.Peers, at.Clients = hinted(hints)
	if d.Kind == joiner.KindStatic {
		at.Spelled = slices.Concat(peerURLs(d.Entries)...)
	}
	for _, h := range hints {
		if h.Spelled {
			at.Spelled = append(at.Spelled, h.PeerURLs...)
		}
	}
	if d.Listed() {
		at.Peers = append(at.Peers, slices.Concat(peerURLs(d.Entries)...)...)
	} else {
		at.Registered = roundRobin(peerURLs(followed(d, looks)), maxFollowed)
	}
	return at
}

// followed returns the registrations to follow. If there are too many, every look follows
// the founders and the latest, and the looks take turns with the others.
func followed(d joiner.Discovery, looks int) []joiner.Entry {
	if len(d.Entries) <= maxFollowed {
		return d.Entries
	}
	n := min(max(d.Size, 0), maxFollowed/2)
	founders, others := d.Entries[:n], d.Entries[n:]
	some := (maxFollowed - n) / 2
	latest, others := others[len(others)-some:], others[:len(others)-some]
	from := looks * some % len(others)
	return slices.Concat(founders, latest, others[from:min(from+some, len(others))])
}

func peerURLs(entries []joiner.Entry) (all [][]string) {
	for _, e := range entries {
		if p, err := e.Peer(); err == nil {
			all = append(all, p.URLs)
		}
	}
	return all
}

// roundRobin returns the first URL of every host, then the second ones, up to a limit. So no
// host pushes out the others by the number of its URLs.
func roundRobin(all [][]string, most int) (urls []string) {
	for i, more := 0, true; more && len(urls) < most; i++ {
		more = false
		for _, of := range all {
			if i < len(of) {
				urls, more = append(urls, of[i]), true
			}
		}
	}
	return urls[:min(len(urls), most)]
}

// hinted returns the addresses that hints lead to. Their number is limited: an attacker
// who controls a source could make this host ask the world.
func hinted(hints []joiner.Hint) (peerURLs, clientURLs []string) {
	for _, h := range hints {
		peerURLs = append(peerURLs, h.PeerURLs[:min(len(h.PeerURLs), maxFollowed)]...)
		clientURLs = append(clientURLs, h.ClientURLs[:min(len(h.ClientURLs), maxFollowed)]...)
	}
	return peerURLs, clientURLs
}
