package server

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
)

// resyncPause is the minimum time between two attempts to sync the file after a failure. In
// between, readers get the error of the last attempt.
const resyncPause = time.Second

// database is the part of a bbolt.DB that committer uses.
type database interface {
	Begin(writable bool) (*bbolt.Tx, error)
	Update(func(*bbolt.Tx) error) error
}

// committer writes changes to the file, and ensures that no reader sees a change before it is
// durable.
//
// An fsync takes much longer than a change, so all changes that arrive during one fsync are
// committed together in the next transaction.
//
// bbolt first writes the meta page, which makes a transaction visible, and then syncs it. A reader
// between these two steps would see data that a power failure can still undo. After a failed fsync,
// every later reader would see such data. Each reader therefore compares the ID of its transaction
// with the ID of the last transaction that was synced.
type committer struct {
	db     database
	resync func() error // writes and syncs the meta pages again

	durable atomic.Int64 // ID of the newest transaction that was synced

	mu      sync.Mutex
	pending []*change

	writing    sync.RWMutex // held while writing; readers take it to wait for a write to finish
	resyncedAt time.Time    // time of the last resync
	resyncErr  error        // error of the last resync
}

// newCommitter initially treats no transaction as durable, because the last fsync of a previous
// process may have failed.
func newCommitter(db database, resync func() error) *committer {
	return &committer{db: db, resync: resync}
}

// change is one of several changes in a transaction. If do returns a refusal (see isRefusal), it
// must not have changed anything.
type change struct {
	do   func(*bbolt.Tx) error
	err  error
	done bool
}

// write applies a change. It returns when the change is durable, or has been refused or has failed.
func (c *committer) write(do func(*bbolt.Tx) error) error {
	own := &change{do: do}
	c.mu.Lock()
	c.pending = append(c.pending, own)
	c.mu.Unlock()

	c.writing.Lock()
	defer c.writing.Unlock()
	if !own.done { // no earlier writer has included it in its transaction
		runtime.Gosched() // let requests that have already arrived add their changes
		c.writeAll(c.takePending())
	}

	if !own.done {
		return errPanicked
	}

	return own.err
}

// errPanicked is returned for a change if another change in the same transaction panicked.
var errPanicked = errors.New("the change was not written")

func (c *committer) takePending() []*change {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := c.pending
	c.pending = nil
	return all
}

// writeAll applies the changes in one transaction. Any error other than a refusal rolls all of them
// back.
func (c *committer) writeAll(all []*change) {
	failed := c.ensureDurable()
	if failed == nil {
		failed = c.update(all)
	}
	for _, one := range all {
		one.done = true
		if failed != nil {
			one.err = failed
		}
	}
}

func (c *committer) update(all []*change) error {
	var id int
	err := c.db.Update(func(tx *bbolt.Tx) error {
		id = tx.ID()
		for _, one := range all {
			one.err = one.do(tx)
			if one.err != nil && !isRefusal(one.err) {
				return one.err
			}
		}
		return nil
	})

	if err == nil {
		c.durable.Store(int64(id))
	}

	return err
}

// view calls read with a transaction that contains only durable data.
func (c *committer) view(read func(*bbolt.Tx) error) error {
	called, err := c.tryView(read)
	if !called && err == nil {
		called, err = c.tryViewBetweenWrites(read)
	}
	if !called && err == nil {
		err = c.viewAfterResync(read)
	}
	return err
}

// tryView calls read, unless the newest transaction is not durable yet. It reports whether it
// called read.
func (c *committer) tryView(read func(*bbolt.Tx) error) (called bool, err error) {
	tx, err := c.db.Begin(false)
	if err != nil {
		return false, err
	}
	defer tx.Rollback()
	if int64(tx.ID()) > c.durable.Load() {
		return false, nil
	}
	return true, read(tx)
}

// tryViewBetweenWrites is like tryView, but first waits until no change is being written.
func (c *committer) tryViewBetweenWrites(read func(*bbolt.Tx) error) (bool, error) {
	c.writing.RLock()
	defer c.writing.RUnlock()
	return c.tryView(read)
}

func (c *committer) viewAfterResync(read func(*bbolt.Tx) error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.ensureDurable(); err != nil {
		return err
	}
	_, err := c.tryView(read)
	return err
}

// ensureDurable makes the newest transaction durable after a failed fsync. That transaction was
// never acknowledged, but all later ones build on it. Its data pages have been synced already. The
// meta page must be written again, because the kernel does not retry a page whose write has failed.
func (c *committer) ensureDurable() error {
	newest, err := c.newest()
	if err != nil || newest <= c.durable.Load() {
		return err
	}

	if c.resyncErr != nil && time.Since(c.resyncedAt) < resyncPause {
		return c.resyncErr
	}

	c.resyncErr = c.resync()
	c.resyncedAt = time.Now()
	if c.resyncErr == nil {
		c.durable.Store(newest)
	}

	return c.resyncErr
}

func (c *committer) newest() (int64, error) {
	tx, err := c.db.Begin(false)
	if err != nil {
		return 0, err
	}
	defer tx.Rollback()
	return int64(tx.ID()), nil
}

// isRefusal reports whether err is one of the errors by which a Store rejects a request, as opposed
// to a failure of the store.
func isRefusal(err error) bool {
	refusals := []error{ErrUnknownToken, ErrUnknownMember, ErrExists, ErrFull, ErrInitialMember, ErrClash, ErrNoRoom, ErrQuota}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
