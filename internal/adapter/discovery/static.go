package discovery

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// maxListed limits the number of members in a list.
const maxListed = joiner.MaxDiscoverySize

// Static is a list of members that the administrator has written, as for etcd's --initial-cluster.
type Static struct {
	source string // the flag that messages name as the origin of the list
	token  string
	peers  []joiner.Peer
}

// NewStatic parses a list of the form name=url[,name=url...]. As in etcd
// (client/pkg/types/urlsmap.go), URLs with the same name belong to one member.
func NewStatic(list, token string) (*Static, error) {
	s := &Static{source: "-initial-cluster", token: token}
	for pair := range strings.SplitSeq(list, ",") {
		name, url, found := strings.Cut(strings.TrimSpace(pair), "=")
		if !found || name == "" || url == "" {
			return nil, fmt.Errorf("%s is not name=url[,name=url...]", quote(joiner.ShownURL(pair)))
		}
		s.addURL(name, url)
		if len(s.peers) > maxListed {
			return nil, fmt.Errorf("more than %d members are listed", maxListed)
		}
	}
	return s, s.check()
}

// FromHosts records that the list was derived from --hosts, so that messages name that flag.
func (s *Static) FromHosts() { s.source = joiner.SourceHosts }

func (s *Static) addURL(name, url string) {
	for i := range s.peers {
		if s.peers[i].Name == name {
			s.peers[i].URLs = append(s.peers[i].URLs, url)
			return
		}
	}
	s.peers = append(s.peers, joiner.Peer{Name: name, URLs: []string{url}})
}

func (s *Static) check() error {
	holder := map[string]string{}
	for i, p := range s.peers {
		urls, err := joiner.PeerURLs(p.URLs)
		if err != nil {
			return fmt.Errorf("member %s: %w", quote(p.Name), err)
		}
		for _, u := range urls {
			if other, held := holder[u]; held {
				return fmt.Errorf("members %s and %s have the same peer URL %s", quote(other), quote(p.Name), quote(u))
			}
			holder[u] = p.Name
		}
		s.peers[i].URLs = urls
	}

	return nil
}

// Hint returns the URLs of the listed members.
func (s *Static) Hint(context.Context) joiner.Hint {
	h := joiner.Hint{Source: s.source, Spelled: true}
	for _, p := range s.peers {
		h.PeerURLs = append(h.PeerURLs, p.URLs...)
	}
	return h
}

// Look returns the listed members as the initial members. It assumes that the list is right,
// because it cannot verify it.
func (s *Static) Look(context.Context) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindStatic, Source: s.source, Token: s.token, Size: len(s.peers)}
	for _, p := range s.peers {
		d.Entries = append(d.Entries, joiner.Registration(p.Name, p.URLs, s.token))
	}
	return d
}

// Register always returns an error, because a host cannot register in a list.
func (s *Static) Register(context.Context, joiner.Entry) error {
	return errors.New(joiner.SourceName(s.source) + " does not accept registrations")
}
