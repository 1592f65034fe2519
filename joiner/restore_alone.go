package joiner

import "slices"

// staysOnOneMachine reports whether the snapshot is of a single member that only its own machine could reach, and is
// restored in the same way. No other host has to join then, so etcd's default peer URL is as good as it was before.
func (r restoring) staysOnOneMachine() bool {
	isLocal := func(urls []string) bool {
		return len(urls) > 0 && !slices.ContainsFunc(urls, func(u string) bool { return !Loopback(u) })
	}

	wasAlone := len(r.p.Former) == 1 && isLocal(r.p.Former[0].PeerURLs)
	hasLargerSize := r.p.hasConfiguredSize() && r.p.Size > 1
	expectsOthers := hasLargerSize || r.p.Group || r.o.Discovery.Size > 1
	return wasAlone && isLocal(r.p.PeerURLs) && !expectsOthers
}
