package raftlog

import "slices"

// These limit the changes that are kept in memory. Beyond them, the oldest changes are dropped. A snapshot
// or the database usually contains those.
const (
	maxChanges    = 1 << 16
	maxChangeSize = 64 << 10 // bytes of one change
	maxTotalSize  = 8 << 20  // bytes of all changes
)

// changes are the membership changes of a log in order. Entries of a new leader replace
// older ones with the same index.
type changes struct {
	list        []Change
	totalSize   int    // bytes
	lastDropped uint64 // the highest index of a change that was dropped because of a limit
}

// add processes the next entry of a log. The parameter commit is the log's commit index.
func (c *changes) add(e entry, commit uint64) {
	for n := len(c.list); n > 0 && c.list[n-1].Index >= e.index; n-- {
		c.list, c.totalSize = c.list[:n-1], c.totalSize-c.list[n-1].size()
	}

	if len(e.data) > maxChangeSize {
		if e.kind == entryConfChange {
			c.lastDropped = max(c.lastDropped, e.index)
		}
		return
	}

	change, is := parseChange(e)
	if !is {
		return
	}

	if len(c.list) >= maxChanges || c.totalSize > maxTotalSize {
		c.dropRepeated(commit)
		c.dropOldest()
	}

	c.list, c.totalSize = append(c.list, change), c.totalSize+change.size()
}

// dropRepeated keeps only the last committed attributes of each member. A member publishes its attributes at
// each start, so a member in a crash loop fills the log with them.
func (c *changes) dropRepeated(commit uint64) {
	last := map[uint64]uint64{}
	for _, change := range c.list {
		if change.Kind == SetAttributes && change.Index <= commit {
			last[change.Member] = change.Index
		}
	}

	c.list = slices.DeleteFunc(c.list, func(change Change) bool {
		repeated := change.Kind == SetAttributes && change.Index < last[change.Member]
		if repeated {
			c.totalSize -= change.size()
		}
		return repeated
	})
}

// dropOldest drops the oldest changes until an eighth of the capacity is free.
func (c *changes) dropOldest() {
	n := 0
	for ; len(c.list)-n > maxChanges/8*7 || c.totalSize > maxTotalSize/8*7; n++ {
		c.totalSize -= c.list[n].size()
		c.lastDropped = max(c.lastDropped, c.list[n].Index)
	}
	c.list = slices.Delete(c.list, 0, n)
}

// size estimates the memory of a change's strings, in bytes.
func (c Change) size() int {
	const stringHeader = 16
	n := len(c.JSON) + len(c.Name)
	for _, url := range c.ClientURLs {
		n += stringHeader + len(url)
	}
	return n
}

// Changes returns the membership changes whose index is greater than after. The pending changes are not known
// to be committed, so a later leader may discard them. ok is false if not all changes are known.
func (l *Log) Changes(after uint64) (committed, pending []Change, ok bool) {
	list := l.changes.list
	upTo := func(index uint64) int {
		if i := slices.IndexFunc(list, func(c Change) bool { return c.Index > index }); i >= 0 {
			return i
		}
		return len(list)
	}
	from := upTo(after)
	to := upTo(max(after, l.Commit))
	return slices.Clip(list[from:to]), slices.Clip(list[to:]), after >= l.changes.lastDropped && l.Whole()
}
